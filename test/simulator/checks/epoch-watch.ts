import { decodeTopology, encodeTopology, type WirePending, type WireTopology } from '@memdb/protocol';
import { viewOf } from '../../../src/model/view-of.js';
import type { Node } from '../../../src/node/node.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { BrokenPromises } from './broken-promise.js';

/**
 * Which epochs were decided, seen from outside: one value per epoch, over all nodes and all their restarts
 * (docs/design/owners.md#epochs). A node may know for long that an epoch was decided, and act on that, before it is in
 * it.
 */
export class EpochWatch {
  readonly #values: Map<number, Uint8Array> = new Map();
  readonly #topologies: Map<number, WireTopology> = new Map();
  /** By node number: the highest epoch that it was in. */
  readonly #entered: Map<number, number> = new Map();
  /** A node has entered the epoch that it is in; `from` is the highest one that it was in before, 0: none. */
  onEntered: (name: string, from: number) => void = () => {};
  readonly #broken: BrokenPromises;
  #newest: WireTopology | undefined;

  constructor(broken: BrokenPromises) {
    this.#broken = broken;
  }

  /** The highest epoch that somebody knows to be decided. */
  get highest(): number {
    return this.#newest?.epoch ?? 0;
  }

  /** That epoch; undefined before there is one. */
  get newest(): WireTopology | undefined {
    return this.#newest;
  }

  /** Whether the change that an epoch began is known to have come to nothing: it is not pending any more, nor in force. */
  wasAborted(begun: number): boolean {
    let epoch = begun;
    while (this.#topologies.get(epoch)?.pending?.begun === begun) epoch++;
    const last = this.#topologies.get(epoch - 1)?.pending;
    const next = this.#topologies.get(epoch);
    return last !== undefined && next !== undefined && !isCommitOf(last, next);
  }

  /** Whether a node was ever in that epoch, or a later one. It logs them, and never goes back. */
  hasEntered(node: number, epoch: number): boolean {
    return (this.#entered.get(node) ?? 0) >= epoch;
  }

  /** A process of a node has become a member: hears what it hears of epochs from now on, its own proposals included. */
  listen(name: string, node: Node): void {
    const { epochs } = node;
    if (epochs === undefined) throw new Error(`${name} is in no cluster`);
    this.#enter(name, node);
    const learn = epochs.learn.bind(epochs);
    epochs.learn = (encoded) => {
      // Nodes hear of the newest epoch very often, and decoding it is expensive.
      const newest = this.#values.get(this.highest);
      const isKnown = newest !== undefined && Buffer.compare(encoded, newest) === 0;
      if (!isKnown) this.#note(name, decodeTopology(encoded, viewOf(encoded), 0, encoded.length));
      learn(encoded);
    };
  }

  /** A node says that an epoch is in force. */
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
      if (epoch > this.highest) this.#newest = topology;
    } else if (Buffer.compare(known, value) !== 0) {
      this.#broken.add(`epoch ${epoch} has another value at ${name} than elsewhere`);
    }
  }
}

function isCommitOf({ owners }: WirePending, { pending, owners: now }: WireTopology): boolean {
  return pending === undefined && owners.length === now.length && owners.every((owner, at) => owner === now[at]);
}
