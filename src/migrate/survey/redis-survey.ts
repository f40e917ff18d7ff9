import { TYPE_DESCRIPTORS } from '@memdb/protocol';
import { placeOf } from '../key-address.js';
import { errorOf, listOf, textOf } from '../replies.js';
import type { Selection } from '../selection.js';
import type { RedisConnection } from '../source/redis-connection.js';
import { callsOf, parseInfo } from '../source/redis-servers.js';
import type { RedisSource } from '../source/redis-source.js';
import { selectEach } from '../source/redis-source.js';
import type { Survey } from './survey.js';

/** How often a source has run a command since its start. */
export interface CommandUse {
  readonly name: string;
  readonly calls: number;
  /** It runs the server, and is no command of an application. */
  readonly isAdmin: boolean;
}

type Sampler = Pick<Survey, 'add' | 'scaled'>;

/** The keys that are examined of each database of each server. A scan finds them in a random order. */
const SAMPLED_KEYS = 20_000;
const SCAN_KEYS = 1000;

/** The commands of `INFO commandstats`, the most frequent first. Undefined if the source does not tell them. */
export async function readCommandUse(source: RedisSource): Promise<CommandUse[] | undefined> {
  const calls = new Map<string, number>();
  for (const shard of source.shards) {
    const reply = await source.with(shard, (redis) => redis.attempt(['info', 'commandstats']));
    if (!/^# Commandstats/.test(textOf(reply))) return undefined;
    for (const [name, count] of callsOf(parseInfo(textOf(reply)))) {
      if (count > 0) calls.set(name, count + (calls.get(name) ?? 0));
    }
  }
  const rows = await source.with(source.shards[0], (redis) => redis.attempt(['command', 'info', ...calls.keys()]));
  return [...calls]
    .map(([name, count], at) => {
      const flags = listOf(listOf(listOf(rows)[at])[2]).map(textOf);
      return { name, calls: count, isAdmin: flags.includes('admin') };
    })
    .sort((one, other) => other.calls - one.calls);
}

/** Adds the libraries and a sample of the keys to the survey. */
export async function sampleKeys(source: RedisSource, selection: Selection, survey: Sampler): Promise<void> {
  for (const line of await source.libraries()) survey.add(line);
  for (const shard of source.shards) {
    await source.with(shard, async (redis) => {
      for await (const database of selectEach(redis, selection))
        await survey.scaled(() => sampleDatabase(source, redis, database, selection, survey));
    });
  }
}

/** Returns for how many keys each examined one stands. */
async function sampleDatabase(
  source: RedisSource,
  redis: RedisConnection,
  database: number,
  selection: Selection,
  survey: Sampler,
): Promise<number> {
  const reader = source.readerOf(redis, database, true);
  let [cursor, scanned, taken] = ['0', 0, 0];
  do {
    // The prefix is applied here, to learn which share of all keys was seen.
    const [next, page] = listOf(await redis.call('scan', cursor, 'count', SCAN_KEYS));
    const keys = (page as Uint8Array[]).filter((key) => selection.hasName(key));
    cursor = textOf(next);
    scanned += listOf(page).length;
    taken += keys.length;
    for await (const line of reader.read(keys)) {
      const part = 'entry' in line && line.entry.kind === 'collection' && line.entry.hasMore ? line.entry : undefined;
      survey.add(line, part && Number(await redis.call(TYPE_DESCRIPTORS[part.type].count, placeOf(part).name)));
    }
  } while (cursor !== '0' && taken < SAMPLED_KEYS);
  const total = cursor === '0' ? scanned : await redis.attempt(['dbsize']);
  return errorOf(total) === undefined && scanned > 0 ? Number(total) / scanned : 1;
}
