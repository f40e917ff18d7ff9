import { type Ballot, compareBallots, partitionOfHash, type SerialState, viewOf } from '@memdb/protocol';
import { preferenceListOf } from '../../../../src/cluster/epochs/epoch-roles.js';
import type { Store } from '../../../../src/storage/store.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';
import { stampText } from './history.js';

interface Proposed {
  readonly namespace: number;
  readonly hash: number;
  readonly key: Uint8Array;
  readonly ballot: Ballot;
}

/**
 * A proposal may be decided at any later time, even if only one acceptor has it. So in every epoch each majority of the
 * replicas must include one that has promised its ballot (docs/design/serial-keys.md#promises-move-with-a-partition).
 */
export class ProposalWatch {
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #broken: BrokenPromises;
  /** By name: the highest proposal. */
  readonly #proposed: Map<string, Proposed> = new Map();
  #checkedEpoch = 0;

  constructor(world: SimWorld, cluster: SimCluster, broken: BrokenPromises) {
    this.#world = world;
    this.#cluster = cluster;
    this.#broken = broken;
  }

  onProposed(name: string, namespace: number, hash: number, key: Uint8Array, ballot: Ballot): void {
    const known = this.#proposed.get(name);
    if (known !== undefined && compareBallots(known.ballot, ballot) >= 0) return;
    this.#proposed.set(name, { namespace, hash, key: Uint8Array.from(key), ballot });
  }

  /** Checks the newest epoch, when the first node enters it. */
  onEpoch(): void {
    const cluster = this.#cluster;
    const { topology } = cluster;
    if (topology === undefined || topology.epoch <= this.#checkedEpoch) return;
    this.#checkedEpoch = topology.epoch;
    for (const [name, { namespace, hash, key, ballot }] of this.#proposed) {
      const replicas = [
        ...preferenceListOf(topology.owners, topology.replicas, partitionOfHash(hash, topology.partitions)),
      ];
      const free = replicas.filter((replica) => {
        const node = cluster.nameOf(replica);
        if (node === undefined || !this.#world.isRunning(node) || this.#world.disk(node).isDamaged) return false;
        const { store } = cluster.node(node);
        if (store === undefined) return false;
        const state = store.serial.peek(namespace, hash, viewOf(key), 0, key.length);
        return compareBallots(promiseOf(store, namespace, hash, state), ballot) < 0;
      });
      if (2 * free.length <= replicas.length) continue;
      const what = `members ${free.join(', ')}, a majority in epoch ${topology.epoch}`;
      this.#broken.add(`ballot ${stampText(ballot)} was proposed, and ${what}, have not promised it`, name);
    }
  }
}

/** The lowest ballot that an acceptor with this state takes. The purge watermark keeps the promises of purged keys. */
export function promiseOf(store: Store, namespace: number, hash: number, { promised }: SerialState): Ballot {
  return promised.counter === 0
    ? { ...promised, counter: store.serial.watermarkOf(namespace, hash).serial?.counter ?? 0 }
    : promised;
}
