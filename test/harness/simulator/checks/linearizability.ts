/**
 * Checks whether a history of operations on one object is linearizable: some total order respects real-time order, and
 * a sequential model gives the recorded answers in it. Uses the search of Wing and Gong (1993) with the memoization of
 * Lowe (2017): each pair of a set of placed operations and the resulting state is visited only once.
 *
 * ```ts
 * const verdict = checkLinearizable(registerModel, [
 *   { input: { kind: 'set', value: 'a' }, output: { kind: 'done' }, begun: 1, answered: 3 },
 *   { input: { kind: 'get' }, output: { kind: 'value', value: 'a' }, begun: 2, answered: 4 },
 * ]);
 * ```
 */
export interface Operation<Input, Output> {
  readonly input: Input;
  /** Undefined when the outcome is unknown: it may take effect at any time after it began, or never. */
  readonly output: Output | undefined;
  readonly begun: number;
  /** Infinity when there was no answer. */
  readonly answered: number;
  /** Indexes of operations that overlap this one and must take effect before it, such as earlier ones of a pipeline. */
  readonly after?: readonly number[];
}

/** The behaviour of one object when operations run one at a time. */
export interface SequentialModel<State, Input, Output> {
  readonly initial: State;
  /** The state after the operation; undefined when it would not have given this answer. */
  apply(state: State, input: Input, output: Output | undefined): State | undefined;
  /** Equal for equal states. */
  nameOf(state: State): string;
}

export type Verdict = 'linearizable' | 'not linearizable' | 'given up';

/** The search gives up after this many states, which take about 100 MB. */
const STATES_MAX = 1_000_000;

/** `given up` is a failure too: histories must be short enough (at most about 8 clients and 200 operations a key). */
export function checkLinearizable<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
  history: readonly Operation<Input, Output>[],
): Verdict {
  const search = new Search(model, history);
  return search.run();
}

/** The index of the operation whose answer the longest order does not reach, in a history that is not linearizable. */
export function firstUnexplained<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
  history: readonly Operation<Input, Output>[],
): number {
  const search = new Search(model, history);
  search.run();
  return search.unexplained;
}

/** A call or an answer, in a doubly linked list. The search unlinks both when it places their operation. */
interface Entry {
  readonly operation: number;
  readonly isCall: boolean;
  previous: Entry | undefined;
  next: Entry | undefined;
  /** For a call: its answer, if it has one. */
  answer: Entry | undefined;
}

class Search<State, Input, Output> {
  readonly #model: SequentialModel<State, Input, Output>;
  readonly #history: readonly Operation<Input, Output>[];
  readonly #head: Entry = { operation: -1, isCall: false, previous: undefined, next: undefined, answer: undefined };
  readonly #placed: Uint32Array;
  readonly #seen: Set<string> = new Set();
  /** Number of answered operations that are not placed yet. */
  #missing: number;
  #missingMin: number = Number.POSITIVE_INFINITY;
  unexplained = -1;

  constructor(model: SequentialModel<State, Input, Output>, history: readonly Operation<Input, Output>[]) {
    this.#model = model;
    this.#history = history;
    this.#placed = new Uint32Array(Math.ceil(history.length / 32));
    this.#missing = history.filter((operation) => isAnswered(operation)).length;
    this.#link();
  }

  run(): Verdict {
    const undo: { readonly entry: Entry; readonly state: State }[] = [];
    let state = this.#model.initial;
    let entry = this.#head.next;
    while (this.#missing > 0) {
      const next = entry?.isCall === true ? this.#tryPlace(entry, state) : undefined;
      if (entry !== undefined && next !== undefined) {
        if (this.#seen.size > STATES_MAX) return 'given up';
        undo.push({ entry, state });
        state = next.state;
        this.#take(entry);
        entry = this.#head.next;
      } else if (entry?.isCall === true) entry = entry.next;
      else {
        // An answer, or the end of the list: no earlier call can be placed, so backtrack.
        if (this.#missing < this.#missingMin)
          [this.#missingMin, this.unexplained] = [this.#missing, entry?.operation ?? -1];
        const last = undo.pop();
        if (last === undefined) return 'not linearizable';
        state = last.state;
        this.#putBack(last.entry);
        entry = last.entry.next;
      }
    }
    return 'linearizable';
  }

  /** The state after placing an operation next. Undefined if its answer does not fit, or the state was visited. */
  #tryPlace(entry: Entry, state: State): { readonly state: State } | undefined {
    const { input, output, after } = this.#history[entry.operation];
    if (after?.some((earlier) => !this.#isPlaced(earlier)) === true) return undefined;
    const next = this.#model.apply(state, input, output);
    if (next === undefined) return undefined;
    this.#mark(entry.operation);
    const name = `${this.#placed.join()} ${this.#model.nameOf(next)}`;
    this.#mark(entry.operation);
    if (this.#seen.has(name)) return undefined;
    this.#seen.add(name);
    return { state: next };
  }

  #isPlaced(operation: number): boolean {
    return (this.#placed[operation >>> 5] & (1 << (operation & 31))) !== 0;
  }

  #mark(operation: number): void {
    this.#placed[operation >>> 5] ^= 1 << (operation & 31);
  }

  #take(call: Entry): void {
    this.#mark(call.operation);
    unlink(call);
    if (call.answer === undefined) return;
    this.#missing--;
    unlink(call.answer);
  }

  #putBack(call: Entry): void {
    if (call.answer !== undefined) {
      relink(call.answer);
      this.#missing++;
    }
    relink(call);
    this.#mark(call.operation);
  }

  #link(): void {
    const ends: { readonly at: number; readonly entry: Entry }[] = [];
    for (const [operation, { begun, answered, output }] of this.#history.entries()) {
      const call: Entry = { operation, isCall: true, previous: undefined, next: undefined, answer: undefined };
      ends.push({ at: begun, entry: call });
      if (!isAnswered({ answered, output })) continue;
      call.answer = { operation, isCall: false, previous: undefined, next: undefined, answer: undefined };
      ends.push({ at: answered, entry: call.answer });
    }
    // At equal moments calls come first, since the operations may have overlapped.
    ends.sort((one, two) => one.at - two.at || Number(two.entry.isCall) - Number(one.entry.isCall));
    let last = this.#head;
    for (const { entry } of ends) {
      last.next = entry;
      entry.previous = last;
      last = entry;
    }
  }
}

function isAnswered({ answered, output }: { readonly answered: number; readonly output: unknown }): boolean {
  return output !== undefined && answered !== Number.POSITIVE_INFINITY;
}

function unlink(entry: Entry): void {
  if (entry.previous !== undefined) entry.previous.next = entry.next;
  if (entry.next !== undefined) entry.next.previous = entry.previous;
}

function relink(entry: Entry): void {
  if (entry.previous !== undefined) entry.previous.next = entry;
  if (entry.next !== undefined) entry.next.previous = entry;
}
