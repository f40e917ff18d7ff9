import type { Disk } from '../ports/disk.js';
import type { CommandState } from './failure.js';

/** A command's access to standard streams, environment, files and clock. Tests substitute their own. */
export interface CliIo {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** True if standard output is a terminal. Values then get a final newline, and control characters are escaped. */
  readonly outputIsTerminal: boolean;
  /** The command runs in `memdb shell`, where every result ends with a newline. */
  readonly isShell?: boolean;
  /** True if standard input is a terminal, so that the user can be prompted. */
  readonly inputIsTerminal: boolean;
  /** The next line of standard input, without the line break. */
  readLine(): Promise<string>;
  /**
   * The lines of standard input. A terminal gets a prompt, history and completion: `complete` returns the candidates
   * for the last word of a line, and that word.
   */
  readLines(prompt: string, complete: (line: string) => [string[], string]): AsyncIterable<string>;
  writeOutput(data: string | Uint8Array): void;
  /** The wall clock, Unix milliseconds. */
  nowMs(): number;
  pause(milliseconds: number): Promise<void>;
  /** Whether this machine finds an address for a host. */
  canResolve(host: string): Promise<boolean>;
  isDirectory(path: string): boolean;
  /** Whether it is a regular file, which can be read twice. */
  isFile(path: string): boolean;
  /** Opens a directory as a `Disk`. The directory need not exist yet. */
  openDirectory(path: string): Disk;
  /** Resolves once the reader of standard output has consumed what was written. */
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

/** What the command line passes to a server or manager that it starts. */
export interface ProcessContext extends CommandState {
  readonly io: CliIo;
  /** The version of memdb. */
  readonly version: string;
}
