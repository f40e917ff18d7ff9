import type { PurgeTiming, WatchLimits } from '../../../../src/model/limits.js';
import type { FaultKind } from '../faults/fault-plan.js';
import type { SimRandom } from '../world/sim-random.js';
import type { Membership, Setup } from './topologies.js';
import type { ClientMix } from './workload.js';

/** The settings, clients and faults of one run, drawn from its seed. Its topology and formats are drawn apart. */
export interface Profile extends ClientMix {
  readonly nodes: number;
  /** The initial replication factor. */
  readonly replicationFactor: number;
  /** Number of operations that a serial key remembers at most. */
  readonly serialOperationsMax: number;
  readonly keys: number;
  /** Length of most keys; 0: as short as possible. */
  readonly keyBytes: number;
  readonly segmentBytes: number;
  /** Expected number of operations in the load phase. */
  readonly operations: number;
  /** Virtual duration of the load phase. */
  readonly loadMs: number;
  /** Fault kinds that every run has, and whether more are drawn. Undefined: all kinds are drawn. */
  readonly faults?: { readonly always: readonly FaultKind[]; readonly others: boolean };
  /** Mean time between two faults. */
  readonly faultMs: number;
  /** Longest duration of a sync. A slow disk leaves more for a power cut to lose. */
  readonly syncMsMax: number;
  /** Power cuts with durability `interval`: acknowledged writes may be lost, so some checks are skipped. */
  readonly forgets: boolean;
  readonly partitions: number;
  readonly compression: boolean;
  /** Bounds on what a node holds; 0: none. */
  readonly memoryBytesMax: number;
  readonly entriesMax: number;
  readonly eviction: 'reject' | 'lru' | 'allkeys-lru';
  /** For durability `interval`; undefined: the default. */
  readonly syncIntervalMs?: number;
  /** Only commands that are long move to a thread. Otherwise any attempt may, which ends a round that would repeat for ever. */
  readonly hasUsualFuel?: boolean;
  /** The timing of purges; undefined: as in a real node. */
  readonly purgePace?: PurgeTiming | undefined;
  /** Mean time between two epochs that change only a setting; 0: there are none. */
  readonly epochMs: number;
  /** Number of counters, and the mean time between two requests to them. */
  readonly counters: number;
  readonly counterMs: number;
  /** For a load that has applications or limits of databases of its own. */
  readonly staysOutside?: boolean;
  /** For a load that is about one kind of membership; undefined: it is drawn. */
  readonly membership?: Membership;
  /** What replaces the usual choices in the topology `moves`. */
  readonly whileMoving?: Partial<Setup>;
  /** For a load of megabytes: the slow values of `transfer.rate`, at which a move must still end within the checks' time. */
  readonly slowRates?: readonly string[];
  /** The nodes have Sentinel on, and clients follow it. */
  readonly sentinel?: boolean;
  /** Number of programs that follow the change feed, and the nodes' limits for it; undefined: none. */
  readonly watch?: { readonly programs: number; readonly limits: WatchLimits };
}

export type ProfileMaker = (random: SimRandom) => Profile;
