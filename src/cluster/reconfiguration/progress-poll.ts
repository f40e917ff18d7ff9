import type { TransferProgress, WireTopology } from '@memdb/protocol';
import { isConnecting } from '../epochs/epoch-roles.js';

/**
 * Minimum interval between polls for transfer progress. With many nodes it grows to `POLL_MS_PER_NODE` per polled node:
 * 2 s for 1000 nodes.
 */
const POLL_INTERVAL_MS = 250;
const POLL_MS_PER_NODE = 2;

export interface ProgressPollOptions {
  readonly self: number;
  readonly reachable: (node: number) => boolean;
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
  #lastPollMs: number = Number.NEGATIVE_INFINITY;
  readonly #progressByNode: Map<number, TransferProgress> = new Map();

  constructor(options: ProgressPollOptions) {
    this.#options = options;
  }

  onEpoch(epoch: number): void {
    this.#epoch = epoch;
    this.#lastPollMs = Number.NEGATIVE_INFINITY;
    this.#progressByNode.clear();
  }

  /** Records a node's reported transfer progress, unless the report is from another epoch than the current one. */
  onProgress(node: number, epoch: number, progress: TransferProgress): void {
    if (epoch === this.#epoch) this.#progressByNode.set(node, progress);
  }

  /** Polls the nodes that have not yet reported that they are done. Limits its own rate. */
  pollIfDue(topology: WireTopology, nowMs: number): void {
    const open = [
      ...this.#awaitedNodes(topology).filter((node) => !this.#isDone(node)),
      ...this.#nodesStillHandingOver(topology),
    ];
    if (nowMs - this.#lastPollMs < Math.max(POLL_INTERVAL_MS, open.length * POLL_MS_PER_NODE)) return;
    this.#lastPollMs = nowMs;
    for (const node of open) {
      if (node === this.#options.self) this.onProgress(node, topology.epoch, this.#options.own());
      else this.#options.requestProgress(node);
    }
  }

  /** Whether every new replica holds all its partitions; in a connecting epoch, whether the nodes reach the joining ones. */
  isComplete(topology: WireTopology): boolean {
    return this.#awaitedNodes(topology).every((node) => this.#isDone(node));
  }

  /** Departing nodes that have reported that they have handed over all their data. */
  nodesDoneHandingOver(topology: WireTopology): Set<number> {
    return new Set(departingNodesOf(topology).filter((node) => this.#progressByNode.get(node)?.isDrained === true));
  }

  #awaitedNodes(topology: WireTopology): number[] {
    if (!isConnecting(topology)) return replicaNodesAfterReconfiguration(topology);
    return topology.nodes
      .filter(({ number, standing }) => standing === 'joining' || this.#options.reachable(number))
      .map(({ number }) => number);
  }

  #isDone(node: number): boolean {
    const progress = this.#progressByNode.get(node);
    return progress !== undefined && progress.filled >= progress.partitions && progress.isConnecting !== true;
  }

  #nodesStillHandingOver(topology: WireTopology): number[] {
    return departingNodesOf(topology).filter((node) => this.#progressByNode.get(node)?.isDrained !== true);
  }
}

/** The nodes that own partitions after the pending reconfiguration; empty if none is pending. */
export function replicaNodesAfterReconfiguration({ pending }: WireTopology): number[] {
  if (pending === undefined) return [];
  // A node that goes keeps some partitions until the last step, but fetches none.
  const going = pending.changes.flatMap((step) => (step.kind === 'leave' || step.kind === 'remove' ? [step.node] : []));
  return [...new Set(pending.owners)].filter((node) => !going.includes(node));
}

export function departingNodesOf({ nodes }: WireTopology): number[] {
  return nodes.filter(({ standing }) => standing === 'departing').map(({ number }) => number);
}
