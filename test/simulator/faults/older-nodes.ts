import { FEATURES_KNOWN, Feature } from '@memdb/protocol';
import type { BrokenPromises } from '../checks/broken-promise.js';
import type { SimRandom } from '../world/sim-random.js';
import type { RecordedLine } from '../world/sim-telemetry.js';
import type { SimWorld } from '../world/sim-world.js';

/** Part of the runs in which nodes may be of several releases, unless their load asks for it. */
const MIXED_SHARE = 0.05;
const OLDER_SHARE = 0.5;
/** What a node of the first release offers. */
const FIRST_RELEASE: number =
  FEATURES_KNOWN & ~(Feature.deadline | Feature.counterScan | Feature.watch | Feature.servers);

/**
 * Nodes that offer the features of the first release until they are upgraded, which is a restart. They hang up on a peer that
 * sends them what is newer.
 */
export class OlderNodes {
  /** By name of each older node. `SimCluster` looks at it whenever it starts one. */
  readonly features: Map<string, number> = new Map();
  /** Whether there were any when the run began. */
  readonly isMixed: boolean;
  readonly #world: SimWorld;
  readonly #random: SimRandom;
  readonly #broken: BrokenPromises;

  /** `wanted`: true or false when the load says so; undefined: drawn, apart from all else that is. */
  constructor(world: SimWorld, names: readonly string[], wanted: boolean | undefined, broken: BrokenPromises) {
    this.#world = world;
    this.#broken = broken;
    this.#random = world.random.fork('older-nodes');
    this.isMixed = wanted ?? this.#random.chance(MIXED_SHARE);
    if (!this.isMixed) return;
    const older = names.filter(() => this.#random.chance(OLDER_SHARE));
    for (const name of older.length === 0 ? [this.#random.pick(names)] : older) this.features.set(name, FIRST_RELEASE);
  }

  /** The next process of the node is of the newest release. Returns one that was not, or undefined when all are. */
  upgradeOne(): string | undefined {
    const names = [...this.features.keys()];
    if (names.length === 0) return undefined;
    const name = this.#random.pick(names);
    this.features.delete(name);
    return name;
  }

  onLine(name: string, { event, fields }: RecordedLine): void {
    if (event === 'cluster-ready' && this.features.has(name)) this.#world.faults.bump('older-member');
    if (event === 'session-malformed' && String(fields.reason).includes('not agreed on')) {
      this.#broken.add(`${name} is of an older release: ${fields.reason}`);
    }
  }
}
