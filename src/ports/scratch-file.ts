/** A temporary file of the command line. Its calls throw the system's errors. */
export interface ScratchFile {
  append(bytes: Uint8Array): void;
  /** At most `length` bytes, in a buffer of their own. */
  read(position: number, length: number): Buffer;
  /** Removes the file. */
  close(): void;
}
