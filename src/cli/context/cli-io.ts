import type { Disk } from '../../ports/disk.js';

/** What a command sees of the process it runs in. Tests pass their own. */
export interface CliIo {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** A person is looking: a value gets a newline after it, and nothing in it acts on the terminal. */
  readonly outputIsTerminal: boolean;
  /** The command runs in `memdb shell`, where every result ends with a newline. */
  readonly isShell?: boolean;
  /** A person can be asked. */
  readonly inputIsTerminal: boolean;
  /** The next line of standard input, without its end. */
  readLine(): Promise<string>;
  /**
   * The lines of standard input, until it ends. A person is asked for each with the prompt, may go back to earlier ones, and
   * completes words: `complete` gives what the last word of a line may become, and that word.
   */
  readLines(prompt: string, complete: (line: string) => [string[], string]): AsyncIterable<string>;
  writeOutput(data: string | Uint8Array): void;
  /** The wall clock, Unix milliseconds. */
  nowMs(): number;
  /** Resolves after so many milliseconds. */
  pause(milliseconds: number): Promise<void>;
  isDirectory(path: string): boolean;
  /** A directory, which need not exist yet. */
  openDirectory(path: string): Disk;
  /** Resolves once the reader of standard output has taken what was written. */
  outputDrained(): Promise<void>;
  writeError(text: string): void;
  /** Everything on standard input, up to `bytesMax`; more is an error. */
  readInput(bytesMax: number): Promise<Uint8Array>;
  /** A file of any size, piece by piece; `-` is standard input. Throws `CliError` when it cannot be read. */
  readChunks(path: string): AsyncIterable<Uint8Array>;
  /** The whole file. Throws `CliError` when it cannot be read. */
  readFile(path: string): Uint8Array;
  /** The whole file, or undefined when there is none. */
  readFileIfExists(path: string): Uint8Array | undefined;
}
