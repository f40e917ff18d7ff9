import type { WireRequest } from './change-request.js';
/**
 * A node's role in its cluster. A `member` votes on epochs. A pending reconfiguration is adding a `joining` node.
 * A `departing` node has left: it owns nothing, has no vote, and hands over the data that it still holds.
 */
export type NodeStanding = 'member' | 'joining' | 'departing';

/** A node's entry in the topology. */
export interface WireNode {
  /** From 1; never reused in a cluster. */
  readonly number: number;
  readonly uuid: string;
  readonly standing: NodeStanding;
  /** Share of the data relative to other nodes: 0 to 655.35, in steps of 0.01. */
  readonly weight: number;
  /** "host:port" that clients and nodes dial. */
  readonly address: string;
  /** "host:port" of its http listener, empty for none. */
  readonly http: string;
  readonly zone: string;
  /** Name of the machine, the smallest failure domain. */
  readonly host: string;
}

/** One part of a pending reconfiguration. A replacement is a `remove` and a `join`. */
export type WireChange =
  | { readonly kind: 'join'; readonly node: number }
  /** The node hands over its data and then exits. */
  | { readonly kind: 'leave'; readonly node: number }
  /** The node is gone for good. */
  | { readonly kind: 'remove'; readonly node: number }
  | { readonly kind: 'weigh'; readonly node: number; readonly weight: number }
  | { readonly kind: 'move'; readonly node: number; readonly zone: string; readonly host: string }
  | { readonly kind: 'replicate'; readonly replicationFactor: number };

/** A reconfiguration in progress. Every request needs a quorum of the old replicas and one of the new. */
export interface WirePending {
  /** The epoch in which the reconfiguration began. Pausing and resuming it create further epochs. */
  readonly begun: number;
  /** Nothing is transferred until it is resumed. */
  readonly isPaused: boolean;
  readonly changes: readonly WireChange[];
  /** `replicas` and `owners` replace those of the topology when the reconfiguration commits. */
  readonly replicas: number;
  readonly owners: Uint16Array;
}

export interface WireSetting {
  readonly name: string;
  readonly value: string;
}

/** A node that was permanently removed. */
export interface WireRemoved {
  readonly number: number;
  readonly uuid: string;
}

/** A former replica of a partition. */
export interface WireFormerOwner {
  readonly partition: number;
  readonly node: number;
}

/** One epoch: the replicas of each partition, and everything else that the nodes agree on. */
export interface WireTopology {
  /** From 1. */
  readonly epoch: number;
  readonly clusterId: Uint8Array;
  /** Seed of `keyHash`. */
  readonly hashSeed: number;
  /** A power of two. */
  readonly partitions: number;
  /** Replicas that each partition has: the replication factor, or the number of nodes while there are fewer. */
  readonly replicas: number;
  readonly nodes: readonly WireNode[];
  /** Replica node numbers: partition p's preference list is `owners[p × replicas]` and the next `replicas - 1`. */
  readonly owners: Uint16Array;
  /** The reconfiguration in progress; undefined in a committed epoch. */
  readonly pending: WirePending | undefined;
  /** Replicas that each partition is to have once there are enough nodes. */
  readonly replicationFactor: number;
  /** The highest node number ever assigned. */
  readonly highestNumber: number;
  /** Cluster-wide settings, sorted by name. */
  readonly settings: readonly WireSetting[];
  /** Nodes that were removed for good. Neither their numbers nor their data directories can return. */
  readonly removed: readonly WireRemoved[];
  /** Earlier replicas of partitions that may still hold data which the current replicas lack. */
  readonly former: readonly WireFormerOwner[];
}

/** Whether a topology already reflects a request, as done or as pending. Such a request need not be sent again. */
export function isTakenUp(topology: WireTopology, request: WireRequest): boolean {
  const { pending } = topology;
  const changes = pending?.changes ?? [];
  switch (request.kind) {
    case 'join':
      return topology.nodes.some(({ uuid }) => uuid === request.record.uuid);
    case 'leave':
    case 'remove':
    case 'replace': {
      const node = nodeOf(topology, request.node);
      if (node === undefined) return topology.removed.some(({ number }) => number === request.node);
      const leaves = changes.some((change) => change.kind === 'leave' && change.node === request.node);
      if (changes.some((change) => change.kind === 'remove' && change.node === request.node)) return true;
      // A leaving node may be found dead before it has handed over, so `leave` does not satisfy a removal.
      return request.kind === 'leave' && (leaves || node.standing === 'departing');
    }
    case 'weigh': {
      const changed = changes.find((change) => change.kind === 'weigh' && change.node === request.node);
      const weight = changed?.kind === 'weigh' ? changed.weight : nodeOf(topology, request.node)?.weight;
      return weight !== undefined && hundredths(weight) === hundredths(request.weight);
    }
    case 'move': {
      const changed = changes.find((change) => change.kind === 'move' && change.node === request.node);
      const place = changed?.kind === 'move' ? changed : nodeOf(topology, request.node);
      return place?.zone === request.zone && place.host === request.host;
    }
    case 'replicate': {
      const changed = changes.find((change) => change.kind === 'replicate');
      const factor = changed?.kind === 'replicate' ? changed.replicationFactor : topology.replicationFactor;
      return factor === request.replicationFactor;
    }
    case 'set':
      return topology.settings.find(({ name }) => name === request.name)?.value === request.value;
    case 'pause':
      return pending?.isPaused !== false;
    case 'resume':
      return pending?.isPaused !== true;
    case 'abort':
      return pending === undefined;
  }
}

function nodeOf(topology: WireTopology, number: number): WireNode | undefined {
  return topology.nodes.find((node) => node.number === number);
}

/** A weight with the precision that it has on the wire. */
function hundredths(weight: number): number {
  return Math.round(weight * 100);
}

/** The setting that records the number of replicas before nodes left. Older nodes pass it on unchanged. */
const REPLICAS_BEFORE_SETTING = 'copies.before';

/**
 * How many replicas each key has lost because nodes left. It is 0 if the cluster never had more, as when it was
 * bootstrapped with fewer nodes than its replication factor.
 */
export function copiesLost({ settings, replicationFactor, replicas }: WireTopology): number {
  const before = Number(settings.find(({ name }) => name === REPLICAS_BEFORE_SETTING)?.value ?? 0);
  return Math.max(0, Math.min(before, replicationFactor) - replicas);
}

/** The settings for the epoch `after`, with `copies.before` set if replicas were lost, and removed otherwise. */
export function withCopiesNoted(before: WireTopology, after: WireTopology): readonly WireSetting[] {
  const most = before.replicas + copiesLost(before);
  const others = after.settings.filter(({ name }) => name !== REPLICAS_BEFORE_SETTING);
  const isLess = after.replicas < Math.min(most, after.replicationFactor);
  if (!isLess) return others;
  return [...others, { name: REPLICAS_BEFORE_SETTING, value: String(most) }].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The setting that holds the cluster's format. Older nodes pass it on unchanged, and no operator can set it. */
export const FORMAT_SETTING = 'format';

/** The cluster's format, which says what its nodes may send to each other and write to their logs. From 1. */
export function formatOf({ settings }: Pick<WireTopology, 'settings'>): number {
  return Number(settings.find(({ name }) => name === FORMAT_SETTING)?.value ?? 1);
}
