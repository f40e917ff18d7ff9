import { byteText, SpaceCommand, textBytes, type WatchedVersion } from '@memdb/protocol';
import { arrayOf, checkedReply, readNumber } from '../../collections/replies.js';
import type { CallContext } from '../../request/call-context.js';
import { listOrderedNames } from '../ordered-names.js';
import { rangeCommand, readRangePage } from '../ranges/range-sources.js';
import type { RootKey, Words } from '../root-key.js';
import { WatchedKeys } from '../watched-keys.js';
import { KnownNames } from './known-names.js';

/** Finds the changes of a space before cluster format 10, by listing the names and versions of all watched keys. */
export class ListedChanges {
  readonly #root: RootKey;
  readonly #keys: WatchedKeys;
  /** The keys that differ, and are not read yet. */
  #unread: readonly Uint8Array[] = [];

  constructor(root: RootKey) {
    this.#root = root;
    this.#keys = new WatchedKeys(root);
  }

  get hasUnread(): boolean {
    return this.#unread.length !== 0;
  }

  /** The expiry of the whole space in the versions so far; NaN if they differ. */
  get spaceExpiryMs(): number {
    return this.#keys.spaceExpiryMs;
  }

  /** Undefined if it is not done by `endMs`. */
  async list(prefix: Uint8Array, context: CallContext, endMs: number): Promise<KnownNames | undefined> {
    const query = async (command: Words) => (await this.#root.query([command], context)).replies[0];
    const open = () => ({
      ask: async (request: Parameters<typeof rangeCommand>[0]) => readRangePage(await query(rangeCommand(request))),
    });
    const { list } = listOrderedNames({ open }, { prefix, values: false });
    const found = new KnownNames();
    for (let place: Uint8Array | undefined = new Uint8Array(0); place !== undefined;) {
      if (this.#root.client.ports.clock.monotonicMs() >= endMs) return undefined;
      const { items, next } = await list(place);
      const names = items.map(({ name }) => name);
      const reply = names.length === 0 ? null : await query(['memdb.versions', ...names]);
      for (const [at, version] of arrayOf(readNumber)(checkedReply(reply)).entries())
        if (version !== 0) found.set(byteText(names[at] as Uint8Array), version);
      place = next;
    }
    const [, , expiresAtMs = 0] = arrayOf(readNumber)(checkedReply(await query([SpaceCommand.size])));
    this.#keys.spaceExpiryMs = expiresAtMs;
    return found;
  }

  /** Notes the keys that differ from the known ones. A new expiry of the space changes all. */
  async compare(prefix: Uint8Array, known: KnownNames, context: CallContext): Promise<void> {
    const before = this.spaceExpiryMs;
    const found = (await this.list(prefix, context, Number.POSITIVE_INFINITY)) as KnownNames;
    const changed = found
      .between(undefined, undefined)
      .filter((name) => before !== this.spaceExpiryMs || found.versionOf(name) !== known.versionOf(name));
    const gone = known.between(undefined, undefined).filter((name) => found.versionOf(name) === undefined);
    this.#unread = [...gone, ...changed].map(textBytes);
  }

  /** Reads some of the noted keys. An absent one has the version 0. */
  async readSome(context: CallContext): Promise<WatchedVersion[]> {
    const read = await this.#keys.readSome(this.#unread, context);
    this.#unread = this.#unread.slice(read.length);
    return read;
  }
}
