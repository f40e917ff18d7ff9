import type { Store } from '../../../../src/storage/store.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';
import { type HashedKey, hashedKey } from './hashed-key.js';
import { type History, orderOf, type SeenStamp, stampText, valueText } from './history.js';
import { textOf } from './replica-versions.js';

interface Held {
  readonly name: string;
  readonly stamp: SeenStamp;
  readonly value: string;
}

const POLL_MS = 20;
/** At every n-th poll all watermarks are checked again, since an old version may turn up later. */
const POLLS_PER_FULL_CHECK = 10;

/**
 * Checks purge watermarks (docs/design/replication.md#purging-deletions). If another replica holds a value at or below
 * a node's watermark that was acknowledged or read at quorum, the node must hold that version or a newer one. Checked
 * whenever a watermark rises, which exposes a purge without evidence. Also checked periodically, since a purged value
 * may come back from a log or with a moving partition.
 */
export class WatermarkWatch {
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #history: History;
  readonly #broken: BrokenPromises;
  readonly #keys: readonly string[];
  /** The keys by partition, once the cluster is bootstrapped. */
  #partitions: HashedKey[][] = [];
  /** By node and partition: the watermark that was checked last. */
  readonly #seen: Map<string, SeenStamp> = new Map();
  #untilMs = 0;
  #polls = 0;

  constructor(world: SimWorld, cluster: SimCluster, keys: readonly string[], history: History, broken: BrokenPromises) {
    this.#world = world;
    this.#cluster = cluster;
    this.#keys = keys;
    this.#history = history;
    this.#broken = broken;
  }

  run(untilMs: number): void {
    this.#untilMs = untilMs;
    this.#world.at(this.#world.nowMs + POLL_MS, this.#step);
  }

  /** Checks all watermarks that have risen since the last call. */
  checkRisen(): void {
    for (const name of this.#cluster.names) {
      const store = this.#storeOf(name);
      if (store === undefined) continue;
      if (this.#partitions.length === 0) this.#partitions = partitionsOf(this.#keys, store);
      for (const [partition, keys] of this.#partitions.entries()) {
        if (keys.length === 0) continue;
        const { counter, node } = store.partitionVersions.watermarkOf(partition);
        const place = placeOf(name, partition);
        const seen = this.#seen.get(place);
        if (counter === 0 || (seen?.counter === counter && seen.node === node)) continue;
        this.#seen.set(place, { counter, node });
        this.#check(name, store, partition, { counter, node }, keys);
      }
    }
  }

  readonly #step = (): void => {
    if (this.#polls++ % POLLS_PER_FULL_CHECK === 0) this.#forgetChecked();
    this.checkRisen();
    if (this.#world.nowMs < this.#untilMs) this.run(this.#untilMs);
  };

  /** Forgets the checked watermarks, except on damaged nodes, which may have lost keys since theirs rose. */
  #forgetChecked(): void {
    for (const name of this.#cluster.names) {
      if (this.#world.disk(name).isDamaged) continue;
      for (const partition of this.#partitions.keys()) this.#seen.delete(placeOf(name, partition));
    }
  }

  #check(name: string, store: Store, partition: number, watermark: SeenStamp, keys: readonly HashedKey[]): void {
    const others = this.#othersOf(name, partition);
    for (const key of keys) {
      for (const other of others) {
        const held = this.#valueAt(other, key);
        if (held === undefined || orderOf(held.stamp, watermark) > 0 || knows(store, key, held.stamp)) continue;
        if (!this.#isPromised(key.key, held)) continue;
        const what = `${valueText(held.value)}@${stampText(held.stamp)}, which ${held.name} holds`;
        this.#broken.add(
          `the floor of ${name} in partition ${partition} is ${stampText(watermark)}, and it does not know ${what}`,
          key.key,
        );
      }
    }
  }

  /**
   * The other current, next and former replicas of the partition in this node's view, if they are in its epoch. Any
   * other node holds only versions that it received for an aborted reconfiguration.
   */
  #othersOf(name: string, partition: number): string[] {
    const { topology, number, replication } = this.#cluster.node(name);
    const members = replication?.sets.ofPartition(partition).members ?? [];
    if (topology === undefined || !members.includes(number)) return [];
    const former = topology.former.filter((entry) => entry.partition === partition).map(({ node }) => node);
    const numbers = new Set([...members, ...former]);
    return this.#cluster.names.filter((other) => {
      const { number: its, topology: seen } = this.#cluster.node(other);
      return other !== name && numbers.has(its) && seen?.epoch === topology.epoch;
    });
  }

  /** The node's value, if it is durable and does not expire, and the node has no flipped bits. */
  #valueAt(name: string, { hash, bytes, view }: HashedKey): Held | undefined {
    const store = this.#world.disk(name).isDamaged ? undefined : this.#storeOf(name);
    if (store?.lookup(hash, view, 0, bytes.length) !== true) return undefined;
    const { durable, expiresAtMs, counter, node } = store.found;
    const value = textOf(store.found)();
    if (value === undefined || !durable || expiresAtMs !== 0) return undefined;
    return { name, stamp: { counter, node }, value };
  }

  /** Whether this value was acknowledged or returned to a client. */
  #isPromised(key: string, { stamp, value }: Held): boolean {
    const { writes, reads } = this.#history;
    return (
      writes.some((write) => write.key === key && write.outcome === 'acknowledged' && write.value === value) ||
      reads.some(
        (read) => read.key === key && read.quorum && read.stamp !== undefined && orderOf(read.stamp, stamp) === 0,
      )
    );
  }

  #storeOf(name: string): Store | undefined {
    return this.#world.isRunning(name) ? this.#cluster.node(name).store : undefined;
  }
}

function placeOf(name: string, partition: number): string {
  return `${name}/${partition}`;
}

/** Whether the store holds this version or a newer one. */
function knows(store: Store, { hash, bytes, view }: HashedKey, stamp: SeenStamp): boolean {
  const isThere = unlessEnded(() => {
    const isFound = store.lookup(hash, view, 0, bytes.length);
    // A node verifies a record before it reports its stamp, and so does this check: a bit may have flipped.
    if (isFound) store.found.verify();
    return isFound;
  });
  // The node's memory is damaged, but its log has the record.
  return isThere === 'ended' || (isThere && orderOf(store.found, stamp) >= 0);
}

function partitionsOf(keys: readonly string[], store: Store): HashedKey[][] {
  const { partitions, configured } = store.placement;
  if (!configured) return [];
  const lists: HashedKey[][] = Array.from({ length: partitions }, () => []);
  for (const key of keys) {
    const hashed = hashedKey(key, store.placement);
    lists[hashed.partition].push(hashed);
  }
  return lists;
}
