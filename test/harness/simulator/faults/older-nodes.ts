import { FEATURES_KNOWN, Feature } from '@memdb/protocol';
import { FORMAT_COLLECTIONS, FORMAT_FIRST } from '../../../../src/model/cluster-format.js';
import type { BrokenPromises } from '../checks/broken-promise.js';
import type { SimRandom } from '../world/sim-random.js';
import type { RecordedLine } from '../world/sim-telemetry.js';
import type { SimWorld } from '../world/sim-world.js';

/** Share of the runs with mixed releases, unless the load decides it. */
const MIXED_SHARE = 0.05;
const OLDER_SHARE = 0.5;
const BEFORE_COLLECTIONS: number = FEATURES_KNOWN & ~Feature.collections;
/** The features of the first release. */
const FIRST_RELEASE: number =
  BEFORE_COLLECTIONS &
  ~(
    Feature.deadline |
    Feature.counterScan |
    Feature.watch |
    Feature.servers |
    Feature.promises |
    Feature.expiresAt |
    Feature.answered
  );

/**
 * Nodes that offer only the features of an earlier release until a restart upgrades them. They hang up on a peer that
 * uses a newer feature.
 */
export class OlderNodes {
  /** The feature bits of each older node. `SimCluster` reads them whenever it starts a node. */
  readonly features: Map<string, number> = new Map();
  /** Older initial members keep the cluster in their format. An older spare could not join a later one. */
  readonly formats: Map<string, number> = new Map();
  /** Whether the run began with older nodes. */
  readonly isMixed: boolean;
  readonly #world: SimWorld;
  readonly #random: SimRandom;
  readonly #broken: BrokenPromises;

  /** `wanted`: whether the load asks for older nodes; undefined: drawn from a separate generator. */
  constructor(
    world: SimWorld,
    names: readonly string[],
    initialMembers: number,
    wanted: boolean | undefined,
    broken: BrokenPromises,
    lackOnlyCollections = false,
  ) {
    this.#world = world;
    this.#broken = broken;
    this.#random = world.random.fork('older-nodes');
    this.isMixed = wanted ?? this.#random.chance(MIXED_SHARE);
    if (!this.isMixed) return;
    const older = names.filter(() => this.#random.chance(OLDER_SHARE));
    const [features, format] = lackOnlyCollections
      ? [BEFORE_COLLECTIONS, FORMAT_COLLECTIONS - 1]
      : [FIRST_RELEASE, FORMAT_FIRST];
    for (const name of older.length === 0 ? [this.#random.pick(names)] : older) this.features.set(name, features);
    for (const name of names.slice(0, initialMembers)) if (this.features.has(name)) this.formats.set(name, format);
  }

  /** Upgrades one older node from its next restart on. Returns its name; undefined if none is left. */
  upgradeOne(): string | undefined {
    const names = [...this.features.keys()];
    if (names.length === 0) return undefined;
    const name = this.#random.pick(names);
    this.features.delete(name);
    this.formats.delete(name);
    return name;
  }

  onLine(name: string, { event, fields }: RecordedLine): void {
    if (event === 'cluster-ready' && this.features.has(name)) this.#world.faults.bump('older-member');
    if (event === 'session-malformed' && String(fields.reason).includes('not agreed on')) {
      this.#broken.add(`${name} is of an older release: ${fields.reason}`);
    }
  }
}
