import { PARTITIONED_DATABASES } from '../../model/database-prefix.js';
import type { DatabaseRange } from '../../model/database-range.js';
import { VERSION_REDIS_7, VERSION_REDIS_7_4, VERSION_VALKEY_9 } from '../../rdb/format.js';
import { disputedLengthIn } from '../../rdb/write-stream.js';
import { hasExpiringFields, type WritableValue } from '../../rdb/write-value.js';
import { RdbWriter } from '../../rdb/writer.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { showValue } from '../../terminal/value-text.js';
import { TYPE_CODECS } from '../codecs/type-codecs.js';
import { describeLibrary, type EntryOrRejection, type KeyEntry } from '../entry.js';
import { addressIn, addressOfId, idOf, type KeyAddress, placeOf } from '../key-address.js';
import { KeyMap } from '../key-map.js';
import { needsValkey } from '../libraries.js';
import { CollectionError } from '../target/key-commands.js';
import type { ReadOptions } from '../target/read-options.js';
import { SpaceSkipped } from '../target/read-space.js';
import { keyEntryOf, readWholeKeys, type StoredKey, withWholeKeys } from '../target/whole-keys.js';

interface RdbTarget {
  readonly version: number;
  /** How the server packs an item of a disputed length (`isDisputedLength`); undefined if its versions differ. */
  readonly backLength: 'padded' | 'short' | undefined;
}

/** The oldest server that starts from a file. */
export const RDB_READERS: Readonly<
  Record<'redis-7.0' | 'redis-7.4' | 'redis-8.8' | 'valkey-9' | 'valkey-9.0' | 'valkey-9.1', RdbTarget>
> = {
  'redis-7.0': { version: VERSION_REDIS_7, backLength: 'padded' },
  'redis-7.4': { version: VERSION_REDIS_7_4, backLength: 'padded' },
  'redis-8.8': { version: VERSION_REDIS_7_4, backLength: 'short' },
  'valkey-9': { version: VERSION_VALKEY_9, backLength: undefined },
  'valkey-9.0': { version: VERSION_VALKEY_9, backLength: 'padded' },
  'valkey-9.1': { version: VERSION_VALKEY_9, backLength: 'short' },
};

export interface RdbExportOptions extends ReadOptions, RdbTarget {
  /** The keys to read from the cluster. */
  readonly addresses: AsyncIterable<KeyAddress>;
  /** Lists the further keys, which have been copied while `addresses` was read. */
  readonly copied: () => Iterable<KeyEntry>;
  readonly libraries: readonly string[];
  /** The file has the numbers that the access key gives these databases. */
  readonly range: DatabaseRange;
  /** All keys are of one database, which is written as 0. */
  readonly isOneDatabase: boolean;
  /** Two databases may become one, if no name is in both. */
  readonly merges: boolean;
  /** Called for each space, which is left out. */
  readonly onSpace: (address: KeyAddress) => void;
  readonly write: (bytes: Uint8Array) => Promise<void>;
  /** Called for a key that is left out, or not written for every server as it is; or with the description of a library. */
  readonly onIncomplete: (subject: KeyAddress | string, reason: string) => void;
}

const WRITE_BYTES: number = 256 * 1024;

/** Writes an RDB file. It lists all keys first, and writes nothing if they do not fit into Redis's 16 databases. */
export async function exportRdb(options: RdbExportOptions): Promise<void> {
  const { version, backLength, write, onIncomplete } = options;
  const numberOf = (database: number): number =>
    options.isOneDatabase ? 0 : options.range.numberOf(database) % PARTITIONED_DATABASES;
  const ids = await listKeys(options);
  const writer = new RdbWriter(version, options.nowMs(), backLength === 'short');
  for (const code of options.libraries) {
    if (version >= VERSION_VALKEY_9 || !needsValkey(code)) writer.addLibrary(code);
    else
      onIncomplete(
        describeLibrary(code),
        'left out, since Redis lacks `server`; write `redis` in its code, or use --for valkey-9',
      );
  }
  function* addresses(): Generator<KeyAddress> {
    for (const [id, isCopied] of ids) if (!isCopied) yield addressOfId(id);
  }
  async function* copiedParts(): AsyncGenerator<EntryOrRejection> {
    for (const entry of options.copied()) yield { place: '', entry };
  }
  async function* keys(): AsyncGenerator<readonly [KeyAddress, StoredKey]> {
    yield* readWholeKeys({ ...options, skipsSpaces: true }, addresses());
    for await (const line of withWholeKeys(copiedParts())) {
      const entry = keyEntryOf(line);
      if (entry !== undefined) yield [entry, entry];
    }
  }
  for await (const [address, entry] of keys()) {
    if (entry instanceof SpaceSkipped) options.onSpace(address);
    else if (entry instanceof CollectionError) onIncomplete(address, entry.message);
    else if (entry !== undefined && entry.kind !== 'space') {
      const { database, name } = placeOf(address);
      const value = writableOf(entry);
      if (version < VERSION_REDIS_7_4 && hasExpiringFields(value))
        onIncomplete(
          address,
          'its fields are written without their expiries, which need --for redis-7.4 or --for valkey-9',
        );
      const disputed = backLength !== 'short' && value.type === 'stream' ? disputedLengthIn(value.elements) : undefined;
      if (disputed !== undefined && backLength === undefined) {
        onIncomplete(
          address,
          `left out, since Valkey 9.0 and 9.1 crash on each other's form of a value of ${disputed} bytes in a stream; use --for valkey-9.0 or --for valkey-9.1`,
        );
        continue;
      }
      if (disputed !== undefined && version < VERSION_VALKEY_9)
        onIncomplete(
          address,
          `Redis 8.8 and Valkey 9.1 misread a stream of Redis 7 with a value of ${disputed} bytes; for those use --for redis-8.8 or --for valkey-9.1`,
        );
      writer.addKey({ database: numberOf(database), key: name, expiresAtMs: entry.expiresAtMs }, value);
    }
    if (writer.size >= WRITE_BYTES) await write(writer.take());
  }
  await write(writer.finish());
}

/** Lists each key once, since Redis does not start from a file that has one twice, and with it whether it is copied. */
async function listKeys({
  addresses,
  copied,
  range,
  isOneDatabase,
  merges,
}: RdbExportOptions): Promise<KeyMap<boolean>> {
  const ids = new KeyMap<boolean>();
  const databases = new Set<number>();
  const refuse = (problem: string): never => {
    const advice = 'Export one database at a time, with --database N';
    throw new CliError('databases-collide', ExitCode.failed, `nothing is exported: ${problem}. ${advice}`);
  };
  const add = (address: KeyAddress, isCopied: boolean): void => {
    ids.set(idOf(address), isCopied);
    if (isOneDatabase || !range.isAll) return;
    const { database, name } = placeOf(address);
    if (database >= 2 * PARTITIONED_DATABASES)
      refuse(`database ${database} has keys, and only those up to 31 have a place among the 16 of Redis`);
    databases.add(database);
    const other = database ^ PARTITIONED_DATABASES;
    if (!databases.has(other)) return;
    const both = `the databases ${Math.min(database, other)} and ${Math.max(database, other)} collide, since both are written as ${database % PARTITIONED_DATABASES}`;
    if (!merges) refuse(`${both}. --merge joins them if no key is in both`);
    if (ids.get(idOf(addressIn(other, name))) !== undefined)
      refuse(`${both}, and both have the key ${showValue(name)}`);
  };
  for await (const address of addresses) add(address, false);
  for (const entry of copied()) add(entry, true);
  return ids;
}

function writableOf(entry: KeyEntry): WritableValue {
  if (entry.kind === 'key') return { type: 'string', value: entry.value };
  const { type, elements, lastId, entriesAdded, maxDeletedId, groups } = entry;
  return {
    type,
    // A member whose score changes during a scan may come twice.
    elements: TYPE_CODECS[type].isOrdered ? elements : [...new Map(elements.map((one) => [one[0], one])).values()],
    stream: lastId === undefined ? undefined : { lastId, entriesAdded, maxDeletedId, groups },
  };
}
