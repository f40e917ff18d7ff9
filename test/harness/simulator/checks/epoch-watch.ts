import { decodeTopology, encodeTopology, viewOf, type WirePending, type WireTopology } from '@memdb/protocol';
import type { Node } from '../../../../src/node/node.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { BrokenPromises } from './broken-promise.js';
import { StepWatch } from './step-watch.js';

/**
 * Records the decided epochs, and checks that each has one value over all nodes and restarts
 * (docs/design/membership.md#epochs). A node may know of a decided epoch, and act on it, long before it enters it.
 */
export class EpochWatch {
  readonly #values: Map<number, Uint8Array> = new Map();
  readonly #topologies: Map<number, WireTopology> = new Map();
  /** By node number: the highest epoch that it was in. */
  readonly #entered: Map<number, number> = new Map();
  /** Called when a node enters an epoch. `from` is its highest epoch before, or 0. */
  onEntered: (name: string, from: number) => void = () => {};
  readonly steps: StepWatch;
  readonly #broken: BrokenPromises;
  #newest: WireTopology | undefined;

  constructor(broken: BrokenPromises) {
    this.#broken = broken;
    this.steps = new StepWatch(broken);
  }

  /** The number of the highest epoch that any node knows to be decided. */
  get highest(): number {
    return this.#newest?.epoch ?? 0;
  }

  /** The topology of that epoch; undefined before the first one. */
  get newest(): WireTopology | undefined {
    return this.#newest;
  }

  /** Whether the reconfiguration that epoch `begun` started is known to have been aborted. */
  wasAborted(begun: number): boolean {
    let epoch = begun;
    while (this.#topologies.get(epoch)?.pending?.begun === begun) epoch++;
    const last = this.#topologies.get(epoch - 1)?.pending;
    const next = this.#topologies.get(epoch);
    return last !== undefined && next !== undefined && !isCommitOf(last, next);
  }

  /** Whether a node has ever entered this epoch or a later one. Nodes log their epoch, and never go back. */
  hasEntered(node: number, epoch: number): boolean {
    return (this.#entered.get(node) ?? 0) >= epoch;
  }

  /** Hooks into a process that has become a member, to see every epoch that it learns of, its own included. */
  listen(name: string, node: Node): void {
    const { epochs } = node;
    if (epochs === undefined) throw new Error(`${name} is in no cluster`);
    this.#enter(name, node);
    const learn = epochs.learnDecidedEpoch.bind(epochs);
    epochs.learnDecidedEpoch = (encoded) => {
      // Nodes receive the newest epoch very often, and decoding it is expensive.
      const newest = this.#values.get(this.highest);
      const isKnown = newest !== undefined && Buffer.compare(encoded, newest) === 0;
      if (!isKnown) this.#note(name, decodeTopology(encoded, viewOf(encoded), 0, encoded.length));
      learn(encoded);
    };
  }

  /** Call when a node logs that it has entered an epoch. */
  onEpoch(cluster: SimCluster, name: string): void {
    this.#enter(name, cluster.node(name));
  }

  #enter(name: string, { topology, number }: Node): void {
    if (topology === undefined) return;
    this.#note(name, topology);
    const from = this.#entered.get(number) ?? 0;
    if (topology.epoch <= from) return;
    this.#entered.set(number, topology.epoch);
    this.onEntered(name, from);
  }

  #note(name: string, topology: WireTopology): void {
    const { epoch } = topology;
    const value = encodeTopology(topology);
    const known = this.#values.get(epoch);
    if (known === undefined) {
      this.#values.set(epoch, value);
      this.#topologies.set(epoch, topology);
      if (epoch < this.highest) return;
      this.#newest = topology;
      this.steps.onEpoch(topology);
    } else if (Buffer.compare(known, value) !== 0) {
      this.#broken.add(`epoch ${epoch} has another value at ${name} than elsewhere`);
    }
  }
}

function isCommitOf({ owners }: WirePending, { owners: now }: WireTopology): boolean {
  return owners.length === now.length && owners.every((replica, at) => replica === now[at]);
}
