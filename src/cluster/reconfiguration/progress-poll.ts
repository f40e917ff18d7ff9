import type { TransferProgress, WireTopology } from '@memdb/protocol';

/** Polls are `POLL_INTERVAL_MS` apart, or `POLL_MS_PER_NODE` per polled node if that is longer: 2 s for 1000 nodes. */
const POLL_INTERVAL_MS = 250;
const POLL_MS_PER_NODE = 2;

export interface ProgressPollOptions {
  readonly self: number;
  readonly own: () => TransferProgress;
  /** Sends a progress request to a node, if it is reachable. The answer arrives at `onProgress`. */
  readonly requestProgress: (node: number) => void;
}

/**
 * Polls the nodes for their progress with the pending reconfiguration. Only answers given in the current epoch count
 * (docs/design/membership.md#epochs).
 */
export class ProgressPoll {
  readonly #options: ProgressPollOptions;
  #epoch = 0;
  #polledMs: number = Number.NEGATIVE_INFINITY;
  readonly #progress: Map<number, TransferProgress> = new Map();

  constructor(options: ProgressPollOptions) {
    this.#options = options;
  }

  onEpoch(epoch: number): void {
    this.#epoch = epoch;
    this.#polledMs = Number.NEGATIVE_INFINITY;
    this.#progress.clear();
  }

  /** Records a node's answer, given in `epoch`. */
  onProgress(node: number, epoch: number, progress: TransferProgress): void {
    if (epoch === this.#epoch) this.#progress.set(node, progress);
  }

  /** Polls the nodes that have not yet reported that they are done. Limits its own rate. */
  pollIfDue(topology: WireTopology, nowMs: number): void {
    const open = [
      ...newReplicasOf(topology).filter((node) => !this.#hasCopiedAllPartitions(node)),
      ...this.#nodesStillHandingOver(topology),
    ];
    if (nowMs - this.#polledMs < Math.max(POLL_INTERVAL_MS, open.length * POLL_MS_PER_NODE)) return;
    this.#polledMs = nowMs;
    for (const node of open) {
      if (node === this.#options.self) this.onProgress(node, topology.epoch, this.#options.own());
      else this.#options.requestProgress(node);
    }
  }

  /** Whether every new replica has reported that it holds all its partitions. */
  isComplete(topology: WireTopology): boolean {
    return newReplicasOf(topology).every((node) => this.#hasCopiedAllPartitions(node));
  }

  /** Departing nodes that have reported that they have handed over all their data. */
  drainedNodes(topology: WireTopology): Set<number> {
    return new Set(departingNodesOf(topology).filter((node) => this.#progress.get(node)?.isDrained === true));
  }

  #hasCopiedAllPartitions(node: number): boolean {
    const progress = this.#progress.get(node);
    return progress !== undefined && progress.filled >= progress.partitions;
  }

  #nodesStillHandingOver(topology: WireTopology): number[] {
    return departingNodesOf(topology).filter((node) => this.#progress.get(node)?.isDrained !== true);
  }
}

/** The nodes that own partitions after the pending reconfiguration; empty if none is pending. */
export function newReplicasOf({ pending }: WireTopology): number[] {
  return pending === undefined ? [] : [...new Set(pending.owners)];
}

export function departingNodesOf({ nodes }: WireTopology): number[] {
  return nodes.filter(({ standing }) => standing === 'departing').map(({ number }) => number);
}
