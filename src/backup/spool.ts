import type { ScratchFile } from '../ports/scratch-file.js';
import { CliError, ExitCode, messageOf } from '../terminal/cli-error.js';

/** A temporary file of a restore or export, which is opened at its first write. */
export class Spool {
  readonly #open: () => ScratchFile;
  #file: ScratchFile | undefined;
  #end = 0;

  constructor(open: () => ScratchFile) {
    this.#open = open;
  }

  /** Returns the position of the bytes. Throws `CliError` if they cannot be written. */
  append(bytes: Uint8Array): number {
    try {
      this.#file ??= this.#open();
      this.#file.append(bytes);
    } catch (error) {
      const message = `the directory for temporary files cannot take the data: ${messageOf(error)}. Set TMPDIR to one with more room; a restore needs twice the size that \`memdb backups\` shows`;
      throw new CliError('spool-failed', ExitCode.failed, message, error);
    }
    this.#end += bytes.length;
    return this.#end - bytes.length;
  }

  read(position: number, length: number): Buffer {
    if (this.#file === undefined) throw new Error('invariant: nothing has been written');
    return this.#file.read(position, length);
  }

  close(): void {
    this.#file?.close();
  }
}

/** Runs `work` with a spool, and removes its file afterwards. */
export async function withSpool<Result>(
  open: () => ScratchFile,
  work: (spool: Spool) => Result | Promise<Result>,
): Promise<Result> {
  const spool = new Spool(open);
  try {
    return await work(spool);
  } finally {
    spool.close();
  }
}
