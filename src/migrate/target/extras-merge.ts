import type { RespValue } from '@memdb/protocol';
import type { Words } from '../replies.js';
import { describeExtra, type Extra, ExtraCounts, idOfExtra } from '../space-extras.js';
import { KeyCommands, orThrow } from './key-commands.js';
import type { ReadOptions } from './read-options.js';
import { readExtraIds } from './stored-extras.js';
import { buildIndex, commitOf, loadCommands } from './write-commands.js';
import { isItemError, type WriteOptions } from './write-options.js';

const PROBABLY_DONE =
  'A merge has brought this job back. Its space no longer had it, so it had probably finished or been cancelled. Retry it only if it had not.';

/**
 * Gives a space of the cluster the extras that it lacks. Those that it has stay as they are. A job comes as failed, since the space may
 * have what its `finish` has written, and resuming the held jobs must not write that again.
 */
export class ExtrasMerge {
  readonly written: ExtraCounts = new ExtraCounts();
  readonly kept: ExtraCounts = new ExtraCounts();
  readonly #options: ReadOptions;
  /** One time for all jobs, so that they stay in the order of their ids. */
  readonly #failedAtMs: number;
  readonly #key: Uint8Array;
  readonly #commands: KeyCommands;
  readonly #onRefused: (subject: string, reason: string) => void;
  #storedIds: ReadonlySet<string> | undefined;

  constructor(
    options: ReadOptions & Pick<WriteOptions, 'nowMs'>,
    key: Uint8Array,
    onRefused: (subject: string, reason: string) => void,
  ) {
    this.#options = options;
    this.#failedAtMs = Math.floor(options.nowMs());
    this.#key = key;
    this.#commands = new KeyCommands(options.client, options.timeoutMs, 'space');
    this.#onRefused = onRefused;
  }

  /** The keys must be written before an index comes, which then takes their duplicates for old ones. */
  async add(extras: readonly Extra[]): Promise<void> {
    if (extras.length === 0) return;
    this.#storedIds ??= await readExtraIds(this.#options, this.#key);
    const stored = this.#storedIds;
    const groups = Object.groupBy(extras, (extra) =>
      stored.has(idOfExtra(extra)) ? 'kept' : extra.kind === 'index' ? 'indexes' : 'others',
    );
    this.kept.add(ExtraCounts.of(groups.kept ?? []));
    if (groups.others !== undefined) await this.#store(groups.others);
    for (const index of groups.indexes ?? []) await this.#store([index]);
  }

  readonly #setAside = (extra: Extra): Extra =>
    extra.kind === 'job' && extra.state !== 'failed'
      ? { ...extra, state: 'failed', timeMs: this.#failedAtMs, error: PROBABLY_DONE }
      : extra;

  /** Halves what fails, so that it refuses only what it must, and keeps the order. */
  async #store(extras: readonly Extra[]): Promise<void> {
    const [first] = extras;
    const write = async (commands: readonly Words[]): Promise<RespValue[]> =>
      orThrow(await this.#commands.attempt(this.#key, commands, true, extras.length === 1));
    try {
      await (first.kind === 'index'
        ? buildIndex(first, write)
        : write([commitOf(loadCommands(extras.map(this.#setAside)))]));
      const { held, ...counts } = ExtraCounts.of(extras);
      this.written.add({ ...counts, setAside: held });
    } catch (error) {
      if (!isItemError(error)) throw error;
      if (extras.length === 1) return this.#onRefused(`the ${describeExtra(first)}`, error.message);
      await this.#store(extras.slice(0, extras.length >> 1));
      await this.#store(extras.slice(extras.length >> 1));
    }
  }
}
