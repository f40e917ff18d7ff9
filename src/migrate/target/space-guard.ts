import { byteText, capabilitiesOf, STAMP_GUARD } from '@memdb/protocol';
import { UNCHANGED } from '../../redis/proposer/sent-commands.js';
import { showValue } from '../../terminal/value-text.js';
import type { SpacePart } from '../entry.js';
import { KeyMap } from '../key-map.js';
import { listOf, type Words } from '../replies.js';
import { type Contents, contentsText, ExtraCounts, idOfExtra } from '../space-extras.js';
import { ATTEMPTS_MAX } from './attempt.js';
import { CollectionError, KeyCommands } from './key-commands.js';
import { peekKey } from './peek-key.js';
import type { ReadOptions } from './read-options.js';
import { pagesOfDatabase } from './scan-database.js';
import { readExtraIds } from './stored-extras.js';

export interface GuardOptions extends ReadOptions {
  /** What becomes of a space that has more than the source's. */
  readonly existingSpaces: 'refuse' | 'merge' | 'replace';
  readonly keepsExisting: boolean;
}

/**
 * What an import does with a space. `overwrite` requires that the source has all that the space has, and `keep` that the space has
 * all that the source has.
 */
export type SpaceAction = 'create' | 'overwrite' | 'keep' | 'merge' | 'replace';

const ADVICE = 'Use --merge-spaces to keep what it has, or --replace-spaces to remove that';
const OTHER_VALUE =
  'a key of another type has its name. Rename one of them, or use --replace-spaces to remove that key';

/**
 * Decides what an import does with one space, so that it neither removes keys or extras nor mixes two states of the space unless asked. It only
 * reads. Its methods throw `CollectionError` to refuse the space.
 */
export class SpaceGuard {
  readonly action: SpaceAction;
  readonly #options: GuardOptions;
  readonly #key: Uint8Array;
  /** The names of the source's keys, if the action depends on them. */
  readonly #names: KeyMap<true> = new KeyMap();
  readonly #extraIds: Set<string> = new Set();
  /** The stamp that the space had before the last check of `confirm`. */
  #checkedStamp: string | undefined;
  #checks = 0;

  private constructor(options: GuardOptions, key: Uint8Array, action: SpaceAction) {
    this.#options = options;
    this.#key = key;
    this.action = action;
  }

  static async open(options: GuardOptions, key: Uint8Array): Promise<SpaceGuard> {
    const { existingSpaces, keepsExisting } = options;
    const stored = await peekKey(options, key);
    if (stored === undefined) return new SpaceGuard(options, key, 'create');
    if (stored.kind !== 'size' && existingSpaces !== 'replace') throw new CollectionError(OTHER_VALUE);
    const unasked = keepsExisting ? 'keep' : 'overwrite';
    return new SpaceGuard(options, key, existingSpaces === 'refuse' ? unasked : existingSpaces);
  }

  add({ entries, extras }: SpacePart): void {
    if (this.action === 'create' || this.action === 'merge') return;
    for (const { key } of entries) this.#names.set(byteText(key), true);
    for (const extra of extras) this.#extraIds.add(idOfExtra(extra));
  }

  /** Takes the last part, after `add`. Returns what the action removes. */
  async check({ expiresAtMs }: SpacePart): Promise<Contents> {
    const { action } = this;
    if (action === 'create' || action === 'merge') return {};
    const stored = await peekKey(this.#options, this.#key);
    if (stored !== undefined && stored.kind !== 'size') {
      if (action === 'replace') return { keys: 1 };
      throw new CollectionError(OTHER_VALUE);
    }
    const names = await this.#compareNames();
    const hasExtras = stored !== undefined && stored.jobs + stored.receipts + stored.indexes > 0;
    const storedIds = hasExtras ? await readExtraIds(this.#options, this.#key) : new Set<string>();
    const missing = {
      ...ExtraCounts.ofIds(this.#extraIds.difference(storedIds)),
      keys: this.#names.size - names.shared,
    };
    const surplus = { ...ExtraCounts.ofIds(storedIds.difference(this.#extraIds)), keys: names.surplus };
    if (action === 'keep' && contentsText(missing) !== '')
      throw new CollectionError(
        `it exists, and lacks ${contentsText(missing)} of the file. With --merge-spaces, --if-absent adds what it lacks`,
      );
    if (action === 'overwrite' && contentsText(surplus) !== '')
      throw new CollectionError(
        `it has ${contentsText(surplus)} that the file lacks${names.example ? `, such as ${names.example}` : ''}. ${ADVICE}`,
      );
    if (action === 'overwrite' && stored?.expiresAtMs !== undefined && expiresAtMs === undefined)
      throw new CollectionError(`it has an expiry, and the file has no spaceExpiresAt. ${ADVICE}`);
    return action === 'replace' ? surplus : {};
  }

  /**
   * Like `check`, and also requires that no write has reached the space since the check began. Returns the guard that holds until one
   * does, unless the cluster's format has none.
   */
  async confirm(last: SpacePart): Promise<Words | undefined> {
    const { client, timeoutMs } = this.#options;
    const commands = new KeyCommands(client, timeoutMs, 'space');
    const hasGuard = capabilitiesOf(client.topology?.format ?? 0).markedSpaces;
    while (this.#checks < ATTEMPTS_MAX) {
      const [, , counter = 0] = listOf((await commands.read(this.#key, [['memdb.root']]))[0]);
      const stamp = `${STAMP_GUARD}${counter}`;
      if (stamp === this.#checkedStamp) return hasGuard ? [UNCHANGED, '', stamp] : undefined;
      await this.check(last);
      this.#checkedStamp = stamp;
      this.#checks++;
    }
    throw new CollectionError(`a program keeps writing to it, and may add keys that the file lacks. ${ADVICE}`);
  }

  async #compareNames(): Promise<{ shared: number; surplus: number; example: string | undefined }> {
    const { client, timeoutMs } = this.#options;
    let [shared, surplus] = [0, 0];
    let example: string | undefined;
    for await (const names of pagesOfDatabase(client, { database: 0, space: this.#key }, '', timeoutMs))
      for (const name of names) {
        if (this.#names.get(byteText(name))) shared++;
        else if (surplus++ === 0) example = showValue(name, 40);
      }
    return { shared, surplus, example };
  }
}
