import type { SerialOperation } from './operation.js';

/** How many reads and writes each session has among the operations of a busy key, which are too many to search. */
export class SessionCounts {
  readonly #counts: Map<object, { reads: number; writes: number }> = new Map();

  constructor(operations: readonly SerialOperation[]) {
    for (const operation of operations) this.add(operation, 1);
  }

  add({ target, isWrite }: SerialOperation, amount: 1 | -1): void {
    if (target === undefined) return;
    const counts = this.#counts.get(target.session) ?? { reads: 0, writes: 0 };
    if (isWrite) counts.writes += amount;
    else counts.reads += amount;
    if (counts.reads + counts.writes === 0) this.#counts.delete(target.session);
    else this.#counts.set(target.session, counts);
  }

  has(session: object, reads: boolean, writes: boolean): boolean {
    const counts = this.#counts.get(session);
    return counts !== undefined && ((reads && counts.reads !== 0) || (writes && counts.writes !== 0));
  }
}
