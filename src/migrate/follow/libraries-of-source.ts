import { readLibrariesPayload } from '../../rdb/payload.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { describeLibrary } from '../entry.js';
import { libraryName } from '../libraries.js';
import { errorOf, textOf } from '../replies.js';
import { type ImportOptions, storeLibrary } from '../target/import-entries.js';

/** Keeps the libraries that came from a source as it has them. Others stay. */
export class LibrariesOfSource {
  readonly #options: Omit<ImportOptions, 'source' | 'room' | 'onProgress'>;
  /** By name, what each came from last. */
  readonly #origins: Map<string, object> = new Map();

  constructor(options: Omit<ImportOptions, 'source' | 'room' | 'onProgress'>) {
    this.#options = options;
  }

  async load(code: string, origin: object): Promise<void> {
    // The source has moved a function out of a library that is in the way. If it still has that one, it sends it too.
    const isOfSource = (name: string): boolean => this.#origins.delete(name);
    if ((await storeLibrary(this.#options, code, describeLibrary(code), isOfSource)) === 'written')
      this.#origins.set(libraryName(code), origin);
  }

  /** Does what a `FUNCTION` command with these arguments has done at the source. It may be repeated. */
  async follow(args: readonly Uint8Array[], origin: object): Promise<void> {
    const words = args.map(textOf);
    const [subcommand, , policy] = words.map((word) => word.toLowerCase());
    if (subcommand === 'flush' || (subcommand === 'restore' && policy === 'flush')) await this.remove(() => true);
    if (subcommand === 'delete') await this.remove((_, name) => name === words[1]);
    if (subcommand === 'load') await this.load(words[words.length - 1], origin);
    if (subcommand === 'restore') for (const code of readLibrariesPayload(args[1])) await this.load(code, origin);
  }

  async remove(isGone: (origin: object, name: string) => boolean): Promise<void> {
    for (const [name, origin] of this.#origins) {
      if (!isGone(origin, name)) continue;
      const error = errorOf(await this.#options.call(['function', 'delete', name]));
      // An earlier attempt may have deleted it.
      if (error !== undefined && !/not found/i.test(error))
        throw new CliError('command-failed', ExitCode.failed, `the library ${name} could not be deleted: ${error}`);
      this.#origins.delete(name);
    }
  }
}
