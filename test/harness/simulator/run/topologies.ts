import type { SimRandom } from '../world/sim-random.js';
import type { Profile } from './profile.js';

/**
 * What happens to the members during a run.
 *
 * - `fixed`: nothing.
 * - `moves`: nodes join, leave, are removed or replaced; weights and the replication factor change.
 * - `shrinking`: nodes leave or are removed for good, until one to three are left.
 * - `processes`: partitions move between the processes of one server, which has the only replica, or of three servers.
 * - `copysets`: as `moves`, with six to twelve nodes, whose copysets split, merge and are rebalanced.
 */
export const MEMBERSHIPS = ['fixed', 'moves', 'shrinking', 'processes', 'copysets'] as const;
export type Membership = (typeof MEMBERSHIPS)[number];

/** The shape of a run's cluster. Every load meets every topology, without doing anything for it. */
export interface Topology {
  readonly membership: Membership;
  /** Nodes and clients are spread over three zones with long links. */
  readonly hasZones: boolean;
}

/** A load in its topology. */
export interface Setup extends Omit<Profile, 'membership'>, Topology {
  /** Nodes that wait to join. */
  readonly spares: number;
  /** Mean time between two reconfigurations. */
  readonly moveMs: number;
  /** The number of members at which a cluster stops shrinking. */
  readonly membersMin: number;
  /** The replication factors that an operator may choose; undefined: any. */
  readonly replicationFactors?: readonly number[];
  /** The round trips between the three zones; undefined: there is one zone. */
  readonly zoneRoundTripsMs?: readonly [number, number, number];
}

const DRAWN: readonly Membership[] = [
  ...Array.from({ length: 7 }, (): Membership => 'fixed'),
  ...Array.from({ length: 2 }, (): Membership => 'copysets'),
  ...Array.from({ length: 5 }, (): Membership => 'moves'),
  ...Array.from({ length: 3 }, (): Membership[] => ['shrinking', 'processes']).flat(),
];
const ZONES_SHARE = 0.15;
/** The shortest load in which several reconfigurations finish. */
const MOVES_MS_MIN = 10_000;

/** Puts a load into the topology that was asked for, or into one that is drawn. */
export function setupOf(profile: Profile, asked: Topology | undefined, random: SimRandom): Setup {
  const drawn = { membership: profile.membership ?? random.pick(DRAWN), hasZones: random.chance(ZONES_SHARE) };
  const fixed: Setup = { ...profile, ...(asked ?? drawn), spares: 0, moveMs: 0, membersMin: 3 };
  const setup = fixed.membership === 'fixed' ? fixed : withMoves(fixed, random);
  return setup.hasZones ? inZones(setup, random) : setup;
}

function withMoves(fixed: Setup, random: SimRandom): Setup {
  const loadMs = Math.max(fixed.loadMs, MOVES_MS_MIN);
  const moving: Setup = {
    ...fixed,
    nodes: 3,
    spares: 1 + random.below(3),
    moveMs: random.pick([50, 400]),
    partitions: fixed.partitions === 16 ? random.pick([4, 16]) : fixed.partitions,
    loadMs,
    operations: fixed.operations * Math.sqrt(loadMs / fixed.loadMs),
    // A reconfiguration waits for every node that is away.
    faultMs: Math.max(fixed.faultMs, random.pick([300, 800, 2000])),
  };
  if (fixed.membership === 'moves') return { ...moving, ...fixed.whileMoving };
  if (fixed.membership === 'processes') {
    return { ...moving, nodes: random.pick([1, 3]), spares: 2 + random.below(2), partitions: 16 };
  }
  if (fixed.membership === 'copysets') {
    const all = random.pick([6, 7, 9, 12]);
    const spares = random.below(4);
    return { ...moving, ...fixed.whileMoving, nodes: all - spares, spares, partitions: random.pick([16, 32]) };
  }
  const membersMin = random.pick([1, 2, 3, 3]);
  return { ...moving, nodes: 4 + random.below(4), spares: 0, moveMs: random.pick([400, 1500]), membersMin };
}

/** The zones are equally or unequally far apart. The load runs longer, as each call does. */
function inZones(setup: Setup, random: SimRandom): Setup {
  const zoneRoundTripsMs = random.pick<readonly [number, number, number]>([
    [40, 40, 40],
    [40, 40, 40],
    [8, 8, 8],
    [2, 60, 60],
    [15, 40, 70],
  ]);
  return {
    ...setup,
    zoneRoundTripsMs,
    nodes: setup.membership === 'fixed' ? random.pick([setup.nodes, setup.nodes, 6]) : setup.nodes,
    // A serial key moves to another zone after a silence.
    silenceMs: Math.max(setup.silenceMs, setup.collections === undefined ? random.pick([0, 1500]) : 0),
    loadMs: 2 * setup.loadMs,
    faultMs: 2 * setup.faultMs,
  };
}
