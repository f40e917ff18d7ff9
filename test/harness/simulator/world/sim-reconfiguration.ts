import type { Epochs } from '../../../../src/cluster/epochs/epochs.js';
import type { Transfers } from '../../../../src/cluster/rebalance/transfers.js';
import {
  abortReconfiguration,
  beginReconfiguration,
  commitReconfiguration,
  pauseReconfiguration,
  type ReconfigurationRequest,
  withoutReleasedReplicas,
} from '../../../../src/cluster/reconfiguration/epoch-transitions.js';
import { formatAddress } from '../../../../src/ports/address.js';
import type { SimCluster } from './sim-cluster.js';

/** Changes the replicas of a simulated cluster step by step, like an operator who sees all nodes at once. */
export class SimReconfiguration {
  readonly #cluster: SimCluster;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  epochs(name: string): Epochs {
    const { epochs } = this.#cluster.node(name);
    if (epochs === undefined) throw new Error(`${name} is in no cluster`);
    return epochs;
  }

  transfers(name: string): Transfers {
    const { transfers } = this.#cluster.node(name);
    if (transfers === undefined) throw new Error(`${name} is in no cluster`);
    return transfers;
  }

  /** The request to admit a node, which need not be in a cluster yet. */
  joinOf(name: string): ReconfigurationRequest {
    const { uuid, address, config } = this.#cluster.node(name);
    const { zone, host, weight } = config.node;
    return { kind: 'join', record: { uuid, address: formatAddress(address), http: '', zone, host, weight } };
  }

  leaveOf(name: string): ReconfigurationRequest {
    return { kind: 'leave', node: this.#cluster.node(name).number };
  }

  removeOf(name: string): ReconfigurationRequest {
    return { kind: 'remove', node: this.#cluster.node(name).number };
  }

  /** Proposes a reconfiguration at the node `at`, and waits until the nodes `names` have entered its epoch. */
  begin(at: string, requests: readonly ReconfigurationRequest[], names: readonly string[]): void {
    // Otherwise the nodes would finish the reconfiguration by themselves.
    for (const name of this.#cluster.members) this.#cluster.node(name).reconfigurer?.stop();
    const epochs = this.epochs(at);
    const transfers = this.transfers(at);
    epochs.propose(
      beginReconfiguration(
        withoutReleasedReplicas(epochs.current, (entry) => transfers.isReleased(entry)),
        requests,
      ),
    );
    this.#await(names, epochs.current.epoch + 1);
  }

  commit(at: string, names: readonly string[]): void {
    const epochs = this.epochs(at);
    // A node that was restarted meanwhile commits by itself.
    if (epochs.current.pending === undefined) {
      this.#await(names, epochs.current.epoch);
      return;
    }
    epochs.propose(commitReconfiguration(epochs.current));
    this.#await(names, epochs.current.epoch + 1);
  }

  abort(at: string, names: readonly string[]): void {
    const epochs = this.epochs(at);
    epochs.propose(abortReconfiguration(epochs.current));
    this.#await(names, epochs.current.epoch + 1);
  }

  pause(at: string, isPaused: boolean, names: readonly string[]): void {
    const epochs = this.epochs(at);
    epochs.propose(pauseReconfiguration(epochs.current, isPaused));
    this.#await(names, epochs.current.epoch + 1);
  }

  /** Whether these nodes hold all the data that the pending reconfiguration assigns to them. */
  areComplete(names: readonly string[]): boolean {
    const { epoch } = this.epochs(names[0]).current;
    return names.every((name) => this.epochs(name).current.epoch === epoch && this.transfers(name).isComplete);
  }

  awaitComplete(names: readonly string[]): void {
    const { world } = this.#cluster;
    if (world.runUntil(() => this.areComplete(names), world.nowMs + 60_000)) return;
    const states = names.map((name) => `${name} ${JSON.stringify(this.transfers(name).progress())}`);
    throw new Error(`not complete after 60 s: ${states.join(', ')}\n${this.#cluster.log(names)}`);
  }

  awaitDrained(name: string): void {
    const { world } = this.#cluster;
    if (world.runUntil(() => this.transfers(name).isDrained, world.nowMs + 60_000)) return;
    throw new Error(`${name} is not drained after 60 s\n${this.#cluster.log()}`);
  }

  #await(names: readonly string[], epoch: number): void {
    const { world } = this.#cluster;
    const isIn = (name: string): boolean => (this.#cluster.node(name).topology?.epoch ?? 0) >= epoch;
    if (world.runUntil(() => names.every(isIn), world.nowMs + 20_000)) return;
    const states = names.map((name) => `${name}: ${this.#cluster.node(name).topology?.epoch}`);
    throw new Error(`not in epoch ${epoch} after 20 s: ${states.join(', ')}\n${this.#cluster.log(names)}`);
  }
}
