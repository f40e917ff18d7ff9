import type { WireFormerOwner, WireTopology } from '@memdb/protocol';

/**
 * Tracks which partitions former owners still hold, by their reports in the current epoch. Until a former owner has
 * released a partition it may have the only copy of a write, so the partition is not purged and epochs keep listing it.
 */
export class FormerOwners {
  /** By node number: the partitions in its last report. */
  readonly #heard: Map<number, ReadonlySet<number>> = new Map();
  #former: readonly WireFormerOwner[] = [];

  onEpoch(topology: WireTopology): void {
    this.#heard.clear();
    this.#former = topology.former;
  }

  /** Records a node's report of the partitions that it holds. Returns those that it has released. */
  note(node: number, partitions: readonly number[]): number[] {
    const held = new Set(partitions);
    this.#heard.set(node, held);
    return this.#former.flatMap((entry) =>
      entry.node === node && !held.has(entry.partition) ? [entry.partition] : [],
    );
  }

  isReleased({ partition, node }: WireFormerOwner): boolean {
    const held = this.#heard.get(node);
    return held !== undefined && !held.has(partition);
  }
}
