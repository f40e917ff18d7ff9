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

/** Reads the sizes of all keys, each from one of its replicas, with one short request for each node at a time. */
export async function clusterUsage(client: Client, options: UsageOptions = {}): Promise<ClusterUsage> {
  const { database, prefix: givenPrefix = '', onProgress, ...call } = options;
  const prefix = checkedPrefixBytes(givenPrefix);
  await client.ready();
  const { partitions = 0, replicas = 0, nodes = [] } = client.topology ?? {};
  const sum = new UsageSum();
  const read = async (database: number | undefined, partition: number): Promise<void> => {
    let place: UsagePlace | undefined = { partition, position: 0, after: new Uint8Array(0) };
    while (place !== undefined) {
      const page: UsagePage = await client.admin.usage({ database, prefix, place }, call);
      sum.add(page);
      for (const atomic of page.atomicDatabases) await read(atomic, partition);
      place = page.next && { partition, position: page.next.position, after: Buffer.from(page.next.after, 'base64') };
    }
  };
  const count = database !== undefined && isAtomicDatabase(database) ? 1 : partitions;
  let done = 0;
  await inParallel(Array.from(new Array(count).keys()), nodes.length, async (partition) => {
    await read(database, partition);
    onProgress?.(++done / count);
  });
  return sum.report(replicas);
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
      const group = this.#groups.get(idOfReportedKey(prefix)) ?? { prefix, size: { keys: 0, bytes: 0, expiring: 0 } };
      this.#groups.set(idOfReportedKey(prefix), group);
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
