import { decodeTopology, viewOf } from '@memdb/protocol';
import type { Node } from '../../../../src/node/node.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimRandom } from '../world/sim-random.js';
import type { SimWorld } from '../world/sim-world.js';

/** Share of the epochs that a node learns late. */
const LATE_SHARE = 0.15;
const LATE_MS_MIN = 20;
const LATE_MS_MAX = 800;

/**
 * Makes nodes stay in the previous epoch for a while, as they do when their log is full or they must drop partitions
 * first. Meanwhile their peers, already in the new epoch, talk to them.
 */
export class LateEpochs {
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #random: SimRandom;
  readonly #isOn: boolean;
  #untilMs = 0;

  constructor(world: SimWorld, cluster: SimCluster) {
    this.#world = world;
    this.#cluster = cluster;
    this.#random = world.random.fork('late-epochs');
    this.#isOn = this.#random.chance(0.5);
  }

  /** Delays epochs until the virtual time `untilMs`, in half of all runs. */
  run(untilMs: number): void {
    this.#untilMs = untilMs;
  }

  /** Hooks into a process that has become a member, to delay the epochs that it learns. */
  listen(name: string, node: Node): void {
    const { epochs } = node;
    if (epochs === undefined || !this.#isOn) return;
    const world = this.#world;
    const learn = epochs.learnDecidedEpoch.bind(epochs);
    const dueMs = new Map<number, number>();
    epochs.learnDecidedEpoch = (encoded) => {
      const { epoch } = decodeTopology(encoded, viewOf(encoded), 0, encoded.length);
      const due = dueMs.get(epoch) ?? this.#dueMs();
      if (due <= world.nowMs) learn(encoded);
      else if (!dueMs.has(epoch)) {
        world.faults.bump('epoch-late');
        world.at(due, () => {
          const isThere = world.isRunning(name) && this.#cluster.node(name) === node && node.phase === 'running';
          if (isThere) learn(encoded);
        });
      }
      dueMs.set(epoch, due);
    };
  }

  #dueMs(): number {
    const { nowMs } = this.#world;
    if (nowMs >= this.#untilMs || !this.#random.chance(LATE_SHARE)) return nowMs;
    return nowMs + this.#random.between(LATE_MS_MIN, LATE_MS_MAX);
  }
}
