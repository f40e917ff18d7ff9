import { Buffer } from 'node:buffer';
import {
  isAtomicDatabase,
  type ReportedKey,
  type ReportedLargeKey,
  type ReportedSize,
  type UsagePage,
  type UsagePlace,
} from '@memdb/protocol';
import { checkedPrefixBytes } from '../calls/arguments.js';
import type { Client } from '../client.js';
import type { Key, OperationOptions } from '../options.js';
import { inParallel } from './in-parallel.js';
import { idOfReportedKey, type ShownKey, showReportedKey } from './shown-key.js';

const PREFIXES_SHOWN = 50;
const LARGEST_KEYS_SHOWN = 20;
/** With more groups than this, the sum forgets the smaller half. */
const PREFIXES_MAX = 20_000;
/** Each node is asked for small partitions with this many records at once, a millisecond of work. An empty one counts as a few. */
const [RECORDS_AT_ONCE, RECORDS_EACH_MIN] = [2048, 24];

export interface UsageOptions extends OperationOptions {
  /** Default: all databases. */
  readonly database?: number | undefined;
  readonly prefix?: Key | undefined;
  /** Called with the share of the partitions that were read, from 0 to 1. */
  readonly onProgress?: (share: number) => void;
}

type Size = { keys: number; bytes: number; expiring: number };

/** The memory that keys take on one replica, as `MEMORY USAGE` counts it. */
export type ClusterUsage = Size & {
  readonly replicas: number;
  /** The largest groups of keys that agree up to the next `:` or `/`. Their common prefix is in `key`. */
  readonly prefixes: (ShownKey & Size)[];
  /** The keys that are in none of those groups. */
  readonly other: Size;
  /** False if there were too many groups to count. The listed ones may then be larger. */
  readonly isExact: boolean;
  readonly largest: (ShownKey & { readonly type: string; readonly bytes: number; readonly expiresAt: string | null })[];
  readonly counterBytes: number;
  /** Deleted and expired keys that wait for their purge. */
  readonly deletedBytes: number;
};

/** Reads the sizes of all keys, each from one of its replicas, with little work for each node at a time. */
export async function clusterUsage(client: Client, options: UsageOptions = {}): Promise<ClusterUsage> {
  const { database, prefix: givenPrefix = '', onProgress, ...call } = options;
  const prefix = checkedPrefixBytes(givenPrefix);
  await client.ready();
  const { partitions = 0, replicas = 0, nodes = [] } = client.topology ?? {};
  const sum = new UsageSum();
  const isAtomic = database !== undefined && isAtomicDatabase(database);
  const atomicDatabases = isAtomic ? [database] : [];
  let [recordsEach, done] = [RECORDS_EACH_MIN, 0];
  const readPage = async (database: number | undefined, place: UsagePlace): Promise<UsagePlace | undefined> => {
    const page = await client.admin.usage({ database, prefix, place }, call);
    sum.add(page);
    atomicDatabases.push(...page.atomicDatabases);
    recordsEach = Math.max(recordsEach, page.records ?? RECORDS_AT_ONCE);
    return page.next && { ...place, position: page.next.position, after: Buffer.from(page.next.after, 'base64') };
  };
  const all = Array.from({ length: isAtomic ? 0 : partitions }, (_, partition) => startOf(partition));
  const readFrom = async (database: number | undefined, first: UsagePlace | undefined): Promise<void> => {
    for (let place = first; place !== undefined;) place = await readPage(database, place);
    onProgress?.(++done / (all.length + atomicDatabases.length));
  };
  const readPartition = (place: UsagePlace): Promise<void> => readFrom(database, place);
  await inParallel(all.slice(0, nodes.length), nodes.length, readPartition);
  await inParallel(all.slice(nodes.length), nodes.length * Math.ceil(RECORDS_AT_ONCE / recordsEach), readPartition);
  const rests = new Map<number, UsagePlace | undefined>();
  await inParallel(atomicDatabases, nodes.length, async (atomic) => {
    rests.set(atomic, await readPage(atomic, startOf(0)));
  });
  // A node keeps one atomic database open between pages, so two long ones would make it begin each anew.
  for (const [atomic, place] of rests) await readFrom(atomic, place);
  return sum.report(replicas);
}

/** One report for the keys of two, which have no key in common. */
export function joinUsage(one: ClusterUsage, next: ClusterUsage): ClusterUsage {
  const prefixes = [...one.prefixes, ...next.prefixes].sort(largestFirst);
  const [total, other] = [{ ...one }, { ...one.other }];
  addSize(total, next, 1);
  for (const size of [next.other, ...prefixes.splice(PREFIXES_SHOWN)]) addSize(other, size, 1);
  return {
    ...total,
    prefixes,
    other,
    isExact: one.isExact && next.isExact,
    largest: [...one.largest, ...next.largest].sort(largestFirst).slice(0, LARGEST_KEYS_SHOWN),
    counterBytes: one.counterBytes + next.counterBytes,
    deletedBytes: one.deletedBytes + next.deletedBytes,
  };
}

function startOf(partition: number): UsagePlace {
  return { partition, position: 0, after: new Uint8Array(0) };
}

class UsageSum {
  readonly #total: Size = { keys: 0, bytes: 0, expiring: 0 };
  #groups: Map<string, { readonly prefix: ReportedKey; readonly size: Size }> = new Map();
  #largest: ReportedLargeKey[] = [];
  #isExact = true;
  #counterBytes = 0;
  #deletedBytes = 0;

  add(page: UsagePage): void {
    addSize(this.#total, page.total, 1);
    this.#counterBytes += page.counterBytes;
    this.#deletedBytes += page.deletedBytes;
    this.#largest = [...this.#largest, ...page.largest].sort(largestFirst).slice(0, LARGEST_KEYS_SHOWN);
    for (const prefix of page.prefixes) {
      const group = this.#groups.getOrInsert(idOfReportedKey(prefix), {
        prefix,
        size: { keys: 0, bytes: 0, expiring: 0 },
      });
      addSize(group.size, prefix, 1);
    }
    if (page.hasMorePrefixes) this.#isExact = false;
    if (this.#groups.size <= PREFIXES_MAX) return;
    const groups = [...this.#groups].sort(([, one], [, other]) => largestFirst(one.size, other.size));
    this.#groups = new Map(groups.slice(0, PREFIXES_MAX / 2));
    this.#isExact = false;
  }

  report(replicas: number): ClusterUsage {
    const groups = [...this.#groups.values()].sort((one, other) => largestFirst(one.size, other.size));
    const prefixes = groups
      .slice(0, PREFIXES_SHOWN)
      .map(({ prefix, size }) => ({ ...showReportedKey(prefix), ...size }));
    const other = { ...this.#total };
    for (const size of prefixes) addSize(other, size, -1);
    const largest = this.#largest.map((key) => ({
      ...showReportedKey(key),
      type: key.type,
      bytes: key.bytes,
      expiresAt: key.expiresAtMs === 0 ? null : new Date(key.expiresAtMs).toISOString(),
    }));
    const rest = { counterBytes: this.#counterBytes, deletedBytes: this.#deletedBytes };
    return { ...this.#total, replicas, prefixes, other, isExact: this.#isExact, largest, ...rest };
  }
}

function addSize(sum: Size, { keys, bytes, expiring }: ReportedSize, sign: 1 | -1): void {
  sum.keys += sign * keys;
  sum.bytes += sign * bytes;
  sum.expiring += sign * expiring;
}

function largestFirst(one: { readonly bytes: number }, other: { readonly bytes: number }): number {
  return other.bytes - one.bytes;
}
