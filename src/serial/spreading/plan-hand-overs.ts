/** A busy atomic database. Members are numbers. */
export interface Placed {
  readonly database: number;
  readonly proposer: number;
  /** The replicas to which it may go. */
  readonly heirs: readonly number[];
}

export interface Move {
  readonly database: number;
  readonly from: number;
  readonly to: number;
}

/**
 * The hand-overs after which no proposer has two busy databases more than a replica that could take one of them
 * (docs/design/proposers.md#spreading). Of a proposer's databases the earlier ones go first, and none goes twice.
 *
 * All nodes make the same plan from the same reports, so two of them do not fill the same gap.
 */
export function planHandOvers(databases: readonly Placed[]): Move[] {
  const counts = new Map<number, number>();
  const countOf = (member: number): number => counts.get(member) ?? 0;
  const gapOf = ({ from, to }: Move): number => countOf(from) - countOf(to);
  for (const { proposer } of databases) counts.set(proposer, countOf(proposer) + 1);
  let possible = databases.flatMap(({ database, proposer: from, heirs }) =>
    heirs.map((to): Move => ({ database, from, to })),
  );
  const plan: Move[] = [];
  for (;;) {
    let best: Move | undefined;
    for (const move of possible)
      if (best === undefined || (gapOf(best) - gapOf(move) || move.from - best.from || move.to - best.to) < 0)
        best = move;
    if (best === undefined || gapOf(best) < 2) return plan;
    const { database, from, to } = best;
    plan.push(best);
    counts.set(from, countOf(from) - 1).set(to, countOf(to) + 1);
    possible = possible.filter((move) => move.database !== database);
  }
}
