import { compareBallots, Namespace } from '@memdb/protocol';
import { RecordKind } from '../../../../src/model/record.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { SimCluster } from '../world/sim-cluster.js';
import { type HashedKey, hashedKey } from './hashed-key.js';
import { orderOf, type SeenStamp, stampText, valueText } from './history.js';
import { replicasOf } from './replica-versions.js';
import { positionsIn, storeOf } from './watched-logs.js';

/** A watcher's copy of one key, built from events. */
export interface ReceivedVersion {
  readonly value: string | undefined;
  readonly stamp: SeenStamp;
  /** Unix milliseconds; 0: the value does not expire. */
  readonly expiresAtMs: number;
}

/** One replica's version of a key, if its record is at or below the token's position in that replica's log. */
interface Passed {
  readonly hasValue: boolean;
  readonly expires: boolean;
  readonly stamp: SeenStamp;
  /** Equal for replicas that hold the same version, or have accepted it in the same ballot. */
  readonly version: string;
  /** If the key was purged: values that expired up to this time went without a record. */
  readonly cutoffMs?: number;
}

/** A value this close to its expiry may count as expired or not. */
const NEAR_MS = 5000;

/**
 * Describes how a watcher's copy of a key differs from what the replicas hold; undefined if it does not.
 */
export function differenceOf(
  cluster: SimCluster,
  key: string,
  received: ReceivedVersion | undefined,
): string | undefined {
  const nowMs = cluster.world.clock(cluster.names[0]).wallMs();
  for (const held of replicasOf(cluster.world, cluster, key)) {
    if (held === 'down') return 'an owner is down';
    const value = held.text();
    const isOver = received !== undefined && received.expiresAtMs !== 0 && received.expiresAtMs < nowMs + NEAR_MS;
    if (isOver && received.value !== undefined && received.expiresAtMs < nowMs - NEAR_MS)
      return `it has not heard that ${valueText(received.value)} @${stampText(received.stamp)} has expired`;
    if (received?.value === undefined || isOver) {
      if (value === undefined || (held.expires && held.expiresAtMs < nowMs + NEAR_MS)) continue;
    } else if (value === received.value && orderOf(held.stamp, received.stamp) === 0) continue;
    const receivedText =
      received === undefined ? 'nothing' : `${valueText(received.value)} @${stampText(received.stamp)}`;
    return `${held.node} holds ${valueText(value)} @${stampText(held.stamp)}, and it has heard ${receivedText}`;
  }
  return undefined;
}

/**
 * Whether a majority of the replicas holds this version of a serial key or a newer one. Replicas that are down count. Each
 * promise rewrites the version, so the newest record need not be durable; `SerialWatch` checks that an earlier one was.
 * A replica that has purged a deletion holds nothing, or a promise without a version.
 */
export function isOnMajority(cluster: SimCluster, key: string, stamp: SeenStamp, hasValue: boolean): boolean {
  const replicas = replicasOf(cluster.world, cluster, key);
  const holders = replicas.filter(
    (held) =>
      held === 'down' || orderOf(held.stamp, stamp) >= 0 || (!hasValue && (held.absent || held.stamp.counter === 0)),
  );
  return 2 * holders.length > replicas.length;
}

/**
 * The keys that a watch from this token would miss: a majority of the replicas holds one version at or below the token's
 * positions, and the watcher's copy is older.
 */
export function missedKeys(
  cluster: SimCluster,
  { prefix, token }: { readonly prefix: string; readonly token: string },
  keys: readonly string[],
  receivedOf: (key: string) => ReceivedVersion | undefined,
): string[] {
  const { topology } = cluster;
  const positions = positionsIn(cluster, prefix, token);
  if (topology === undefined || positions.size === 0) return [];
  return keys.filter((key) => {
    const hashed = hashedKey(key, topology);
    const first = hashed.partition * topology.replicas;
    const passed = [...topology.owners.subarray(first, first + topology.replicas)].flatMap((member) => {
      return passedAt(cluster, member, positions.get(member) ?? 0, hashed) ?? [];
    });
    const held = passed.find(
      ({ version }) => 2 * passed.filter((one) => one.version === version).length > topology.replicas,
    );
    return held !== undefined && isNewer(held, receivedOf(key));
  });
}

function isNewer({ hasValue, expires, stamp, cutoffMs = 0 }: Passed, received: ReceivedVersion | undefined): boolean {
  if (received === undefined) return hasValue && !expires;
  // The watcher knows when its value expired, and the purge of an expired value is no change.
  if (received.value !== undefined && received.expiresAtMs !== 0 && received.expiresAtMs <= cutoffMs) return false;
  const order = orderOf(stamp, received.stamp);
  if (received.value === undefined) return hasValue && !expires && order > 0;
  return order > 0 || (order === 0 && !hasValue && received.expiresAtMs === 0);
}

function passedAt(cluster: SimCluster, member: number, position: number, key: HashedKey): Passed | undefined {
  const store = storeOf(cluster, member);
  const isThere = store && unlessEnded(() => store.lookup(key.hash, key.view, 0, key.bytes.length));
  if (store === undefined || isThere === 'ended') return undefined;
  const { counter, node, kind, lsn, serial, expiresAtMs } = store.found;
  const stamp = { counter, node };
  // The stamp is the purge watermark, which is above every version that the key had.
  if (isThere === false) {
    const { cutoffMs } = store.partitionVersions.watermarkOf(key.partition);
    return store.partitionVersions.purgedLsn > position
      ? undefined
      : { hasValue: false, expires: false, stamp, version: 'none', cutoffMs };
  }
  if (lsn > position) return undefined;
  const held = { hasValue: kind === RecordKind.value, expires: expiresAtMs !== 0, stamp };
  const { accepted, isVote } = store.serial.peek(Namespace.key, key.hash, key.view, 0, key.bytes.length);
  if (!serial || compareBallots(accepted, { counter: 0, node: 0, generation: 0 }) === 0) {
    return { ...held, version: `${kind} ${stampText(stamp)}` };
  }
  return isVote ? { ...held, version: JSON.stringify(accepted) } : undefined;
}
