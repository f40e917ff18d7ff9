import type { RespValue } from '@memdb/protocol';
import { readPayload } from '../../rdb/payload.js';
import { RdbError } from '../../rdb/values.js';
import { describeKey, type EntryOrRejection } from '../entry.js';
import { EntryBuilder } from '../files/rdb-entries.js';
import { addressOfId, placeOf } from '../key-address.js';
import { errorOf, listOf, textOf, type Words } from '../replies.js';
import type { RedisConnection } from '../source/redis-connection.js';
import { parseInfo } from '../source/redis-servers.js';

/** Keys as the source had them at one offset of its stream. */
export interface FetchedKeys {
  readonly history: string;
  readonly offset: number;
  /** By id, the entries of each key: none if it is absent. */
  readonly keys: ReadonlyMap<string, Iterable<EntryOrRejection>>;
  /** The expiries of the keys whose values were not needed; undefined for one that is absent, or lasts. */
  readonly expiries: ReadonlyMap<string, number | undefined>;
}

/** What a user needs for `fetchKeys`. */
export const FETCH_RIGHTS = '~* +@read +select +info +multi +exec +command';

/**
 * Reads keys and the source's offset in one transaction. `databaseOf` gives the source's database for one of MemDB. In
 * a Redis Cluster a transaction has one slot, so each key gets its own. Returns the error of a source that refuses.
 */
export async function fetchKeys(
  redis: RedisConnection,
  ids: readonly string[],
  options: {
    readonly isCluster: boolean;
    readonly needsValue: (id: string) => boolean;
    readonly databaseOf: (target: number) => number;
    readonly nowMs: () => number;
  },
): Promise<FetchedKeys[] | string> {
  const groups = new Map<string | number, string[]>();
  for (const id of ids) {
    const name = options.isCluster ? id : id.charCodeAt(0);
    if (groups.get(name)?.push(id) === undefined) groups.set(name, [id]);
  }
  // Redis 7 is the first to know PEXPIRETIME.
  const hasTime = typeof (await redis.attempt(['pexpiretime', placeOf(addressOfId(ids[0])).name])) === 'number';
  const fetched = await Promise.all(
    [...groups.values()].map(async (group): Promise<FetchedKeys | string> => {
      const reads = group.flatMap((id): Words[] => [
        [options.needsValue(id) ? 'dump' : 'exists', id.slice(1)],
        [hasTime ? 'pexpiretime' : 'pttl', id.slice(1)],
      ]);
      const database = options.databaseOf(group[0].charCodeAt(0));
      // INFO comes first, since a read may delete a key that has expired, and so add to the stream.
      const replies = await redis.pipeline([
        ['select', database],
        ['multi'],
        ['info', 'replication'],
        ...reads,
        ['exec'],
      ]);
      const [info, ...values] = listOf(replies.at(-1));
      const error = [...replies.slice(database === 0 ? 1 : 0), ...values]
        .map(errorOf)
        .find((text) => text !== undefined);
      if (error !== undefined) return error;
      const fields = parseInfo(textOf(info));
      const [keys, expiries] = [new Map<string, Iterable<EntryOrRejection>>(), new Map<string, number | undefined>()];
      for (const [at, id] of group.entries()) {
        const time = Number(values[2 * at + 1]);
        const expiresAtMs = time < 0 ? undefined : time + (hasTime ? 0 : Math.ceil(options.nowMs()));
        // A key may expire between the two commands.
        if (options.needsValue(id)) keys.set(id, entriesOf(id, time === -2 ? null : values[2 * at], expiresAtMs));
        else expiries.set(id, expiresAtMs);
      }
      return {
        history: fields.get('master_replid') ?? '',
        offset: Number(fields.get('master_repl_offset')),
        keys,
        expiries,
      };
    }),
  );
  return fetched.find((one) => typeof one === 'string') ?? fetched.filter((one) => typeof one !== 'string');
}

function* entriesOf(
  id: string,
  payload: RespValue,
  expiresAtMs: number | undefined,
): Generator<EntryOrRejection, void> {
  if (!(payload instanceof Uint8Array)) return;
  const address = addressOfId(id);
  const key = placeOf(address).name;
  try {
    yield* new EntryBuilder().add({ key, expiresAtMs }, address, readPayload(payload));
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
    yield { place: describeKey(key), address, reason: `what the source sent for it ${error.message}` };
  }
}
