import { type CollectionTypeName, type MemDbError, SpaceCommand, type WatchedVersion } from '@memdb/protocol';
import { arrayOf, checkedReply, readBytes, readNumber } from '../collections/replies.js';
import type { CallContext } from '../request/call-context.js';
import type { RootKey, Words } from './root-key.js';

/** The most keys whose values one request reads. */
const KEYS_PER_READ_MAX = 250;
/** A reply of the watch ends at so many bytes of values. */
const REPLY_BYTES: number = 4 * 1024 * 1024;
const READS_OF_KEY = ['get', 'type', 'pexpiretime'] as const;

/** Reads the keys that a watch reports. In a space a key's stamp is its version, and in an atomic database that of the database. */
export class WatchedKeys {
  /** The expiry of the whole space, as all reads since this was set have found it; NaN if they differ. */
  spaceExpiryMs = 0;
  readonly #root: RootKey;
  #keysPerRead = KEYS_PER_READ_MAX;

  constructor(root: RootKey) {
    this.#root = root;
  }

  /** Reads the first keys. A request whose reply would be too long is sent again with half of them. */
  async readSome(names: readonly Uint8Array[], context: CallContext): Promise<WatchedVersion[]> {
    const versions: WatchedVersion[] = [];
    for (let bytes = 0; versions.length < names.length && bytes < REPLY_BYTES;) {
      const part = names.slice(versions.length, versions.length + this.#keysPerRead);
      try {
        for (const version of await this.#read(part, context)) {
          versions.push(version);
          bytes += version.value?.length ?? 0;
        }
        if (bytes < REPLY_BYTES) this.#keysPerRead = Math.min(KEYS_PER_READ_MAX, 2 * this.#keysPerRead);
      } catch (error) {
        this.#keysPerRead = Math.ceil(part.length / 2);
        if (part.length === 1 || !['batch-too-large', 'frame-too-large'].includes((error as MemDbError).code))
          throw error;
      }
    }
    return versions;
  }

  async #read(names: readonly Uint8Array[], context: CallContext): Promise<WatchedVersion[]> {
    const commands = names.flatMap((name) => READS_OF_KEY.map((command): Words => [command, name]));
    const { isSpace } = this.#root;
    if (isSpace) commands.push([SpaceCommand.size], ['memdb.versions', ...names]);
    const { replies, stamp: ofRoot } = await this.#root.query(commands, context);
    const versions = isSpace ? arrayOf(readNumber)(checkedReply(replies.at(-1))) : undefined;
    const [, , ofSpaceMs = 0] = isSpace ? arrayOf(readNumber)(checkedReply(replies.at(-2))) : [];
    if (ofSpaceMs !== this.spaceExpiryMs) this.spaceExpiryMs = Number.NaN;
    return names.map((key, index) => {
      const stamp = versions === undefined ? ofRoot : { counter: versions[index] ?? 0, node: 0 };
      const [value, typeReply, expiry] = replies.slice(index * READS_OF_KEY.length, (index + 1) * READS_OF_KEY.length);
      const type = (checkedReply(typeReply) as { readonly status: string }).status;
      const ownMs = Math.max(0, readNumber(checkedReply(expiry)));
      const expiresAtMs = type === 'none' ? 0 : Math.min(ownMs || ofSpaceMs, ofSpaceMs || ownMs);
      const version = { key, stamp, value: undefined, expiresAtMs };
      if (type === 'string') return { ...version, value: readBytes(checkedReply(value)) };
      return type === 'none' ? version : { ...version, collection: type as CollectionTypeName };
    });
  }
}
