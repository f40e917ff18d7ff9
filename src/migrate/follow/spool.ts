import type { ScratchFile } from '../../ports/scratch-file.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';

const READ_BYTES: number = 256 * 1024;

export interface SpoolOptions {
  readonly openScratchFile: () => ScratchFile;
  /** What waits beyond this goes to a file. Default: 16 MiB. */
  readonly spoolMemoryBytes?: number;
}

/** The bytes that a source has sent and the follower has not used yet. The source would not wait for it. */
export class Spool {
  readonly #options: SpoolOptions;
  readonly #memory: Buffer[] = [];
  #memoryBytes = 0;
  /** The bytes after those in memory. */
  #file: { readonly scratch: ScratchFile; start: number; end: number } | undefined;

  constructor(options: SpoolOptions) {
    this.#options = options;
  }

  get bytes(): number {
    return this.#memoryBytes + (this.#file === undefined ? 0 : this.#file.end - this.#file.start);
  }

  /** Throws CliError if the disk is full. */
  push(bytes: Buffer): void {
    if (bytes.length === 0) return;
    if (this.#file === undefined && this.#memoryBytes < (this.#options.spoolMemoryBytes ?? 16 * 1024 * 1024)) {
      this.#memory.push(bytes);
      this.#memoryBytes += bytes.length;
      return;
    }
    try {
      this.#file ??= { scratch: this.#options.openScratchFile(), start: 0, end: 0 };
      this.#file.scratch.append(bytes);
      this.#file.end += bytes.length;
    } catch (error) {
      const message = `what the source has sent cannot be kept in a temporary file: ${messageOf(error)}. Name a directory with more room in the variable TMPDIR`;
      throw new CliError('spool-failed', ExitCode.failed, message, error);
    }
  }

  /** The oldest bytes; undefined if there are none. */
  take(): Buffer | undefined {
    const file = this.#file;
    const first = this.#memory.shift();
    this.#memoryBytes -= first?.length ?? 0;
    if (first !== undefined || file === undefined) return first;
    const bytes = file.scratch.read(file.start, Math.min(READ_BYTES, file.end - file.start));
    file.start += bytes.length;
    if (file.start === file.end) this.clear();
    return bytes;
  }

  clear(): void {
    this.#file?.scratch.close();
    this.#file = undefined;
    this.#memory.length = 0;
    this.#memoryBytes = 0;
  }
}
