import { StateTable } from './state-table.js';

/** Receives a successor state and a description of the step. Each `%` in `what` is replaced by the next number. */
export type OnStep = (to: number, what: string, first?: number, second?: number) => void;

/**
 * An explicit-state model: all states reachable from the initial ones, by any order of steps. A state is identified by
 * a number, which is equal for equal states.
 */
export interface Model {
  readonly first: readonly number[];
  /** Calls `step` with every successor state. */
  next(state: number, step: OnStep): void;
  /** Describes the invariant that this state violates; undefined if all hold. */
  broken(state: number): string | undefined;
}

export interface Explored {
  /** Number of states visited: all reachable ones, unless an invariant was violated. */
  readonly states: number;
  /** The first violation found, which has a shortest trace. */
  readonly broken: string | undefined;
  /** The steps that led to the violation. */
  readonly trace: readonly string[];
}

/** A model larger than this is a mistake: it would not end within seconds. */
const STATES_MAX = 4_000_000;

/** Checks all reachable states, breadth first, so that the trace to a violation is a shortest one. */
export function explore(model: Model): Explored {
  const reached = new StateTable();
  const from: number[] = [];
  let current = -1;
  const step = (to: number): void => {
    if (reached.add(to) === from.length) from.push(current);
  };
  for (const state of model.first) step(state);
  for (current = 0; current < reached.size; current++) {
    if (current > STATES_MAX) throw new Error(`more than ${STATES_MAX} states`);
    const state = reached.at(current);
    const broken = model.broken(state);
    if (broken !== undefined) return { states: current + 1, broken, trace: traceOf(model, reached, from, current) };
    model.next(state, step);
  }
  return { states: reached.size, broken: undefined, trace: [] };
}

function traceOf(model: Model, reached: StateTable, from: readonly number[], last: number): string[] {
  const trace: string[] = [];
  for (let at = last; from[at] !== -1; at = from[at]) {
    let what = '?';
    model.next(reached.at(from[at]), (to, how, first = 0, second = 0) => {
      if (to === reached.at(at)) what = how.replace('%', String(first)).replace('%', String(second));
    });
    trace.unshift(what);
  }
  return trace;
}

/**
 * Liveness check: returns the states from which no `settled` state is reachable. Explores the whole model, so its
 * invariants must hold.
 */
export function stuckStates(model: Model, settled: (state: number) => boolean): number[] {
  const reached = new StateTable();
  const before: number[][] = [];
  let current = -1;
  const step = (to: number): void => {
    const index = reached.add(to);
    if (index === before.length) before.push([]);
    if (current !== -1) before[index].push(current);
  };
  for (const state of model.first) step(state);
  for (current = 0; current < reached.size; current++) {
    if (current > STATES_MAX) throw new Error(`more than ${STATES_MAX} states`);
    model.next(reached.at(current), step);
  }
  const free: boolean[] = before.map((_, at) => settled(reached.at(at)));
  const open = free.flatMap((isFree, at) => (isFree ? [at] : []));
  for (let at = open.pop(); at !== undefined; at = open.pop()) {
    for (const earlier of before[at]) {
      if (free[earlier]) continue;
      free[earlier] = true;
      open.push(earlier);
    }
  }
  return free.flatMap((isFree, at) => (isFree ? [] : [reached.at(at)]));
}
