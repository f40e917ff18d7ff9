import { copysetsOf, placementOf, type WireTopology } from '@memdb/protocol';
import { isConnecting, preferenceListsOf } from '../../../../src/cluster/epochs/epoch-roles.js';
import { finishedStepsOf } from '../../../../src/cluster/reconfiguration/steps.js';
import type { BrokenPromises } from './broken-promise.js';

/** Checks the memory that reconfigurations with copysets need (docs/design/placement.md#steps), and counts what they do. */
export class StepWatch {
  readonly activity = { copysets_split: 0, copysets_merged: 0, rebalances: 0, further_steps: 0, whole_rows_moved: 0 };
  readonly #broken: BrokenPromises;
  #copysets = 0;

  constructor(broken: BrokenPromises) {
    this.#broken = broken;
  }

  /** Call with each newest epoch. */
  onEpoch(topology: WireTopology): void {
    const { pending, epoch } = topology;
    const placement = placementOf(topology);
    if (pending === undefined && (placement === 'adopting' || finishedStepsOf(topology) !== undefined))
      this.#broken.add(`epoch ${epoch} awaits a step, and nothing is pending`);
    if (pending === undefined && placement === 'copysets') {
      const { length } = copysetsOf(topology);
      if (this.#copysets > 0 && length > this.#copysets) this.activity.copysets_split++;
      if (length < this.#copysets) this.activity.copysets_merged++;
      this.#copysets = length;
    }
    if (pending?.begun !== epoch || placement === 'scattered' || isConnecting(topology)) return;
    if (placement === 'adopting') this.activity.rebalances++;
    if (placement === 'partial') this.activity.further_steps++;
    const now = preferenceListsOf(topology);
    const takers = preferenceListsOf(pending).map((row, at) => row.filter((node) => !now[at].includes(node)));
    this.activity.whole_rows_moved += takers.filter(({ length }) => length === pending.replicas).length;
    // Only the last step shows the final table, by which the limit goes.
    if (pending.replicas !== topology.replicas || finishedStepsOf(topology) !== undefined) return;
    for (const node of new Set(takers.flat())) {
      const [held, taken, final] = [now, takers, preferenceListsOf(pending)].map(
        (rows) => rows.filter((row) => row.includes(node)).length,
      );
      if (held + taken > 1 + Math.max(held, Math.ceil((final * 9) / 8)))
        this.#broken.add(`in epoch ${epoch} node ${node} holds ${held + taken} partitions, to end with ${final}`);
    }
  }
}
