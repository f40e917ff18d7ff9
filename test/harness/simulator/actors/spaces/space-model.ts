import { MemDbError, type Transaction } from '@memdb/client';
import { type Commit, CommitLog } from './commit-log.js';
import type { Broken, Caller } from './space-use.js';

/** The strings of a space, by name. */
export type State = ReadonlyMap<string, string>;
type Writes = ReadonlyMap<string, string | undefined>;

interface Sight {
  readonly what: string;
  readonly seen: string;
  readonly view: (state: State) => unknown;
}

export function applied(state: State, writes: Writes): State {
  if (writes.size === 0) return state;
  const next = new Map(state);
  for (const [name, value] of writes) {
    if (value === undefined) next.delete(name);
    else next.set(name, value);
  }
  return next;
}

/** The names with a prefix and their values, in order. */
export function entriesOf(state: State, prefix: string): [name: string, value: string][] {
  return [...state].filter(([name]) => name.startsWith(prefix)).sort(([one], [other]) => (one < other ? -1 : 1));
}

/** What a read, or a run of a transaction's function, has seen and written. All its sights must be of one state. */
export class Notes {
  readonly writes: Map<string, string | undefined> = new Map();
  readonly #sights: Sight[] = [];

  /** `view` says what it would have seen in a state. That state has the writes that are noted by now. */
  saw(what: string, seen: unknown, view: (state: State) => unknown): void {
    const own = new Map(this.writes);
    this.sawBefore(what, seen, (state) => view(applied(state, own)));
  }

  /** The same for the state without its own writes. */
  sawBefore(what: string, seen: unknown, view: (state: State) => unknown): void {
    this.#sights.push({ what, seen: JSON.stringify(seen), view });
  }

  /** Describes the first sight that is not of this state. */
  misfitIn(state: State): string | undefined {
    for (const { what, seen, view } of this.#sights) {
      const right = JSON.stringify(view(state));
      if (seen === right) continue;
      const from = Math.max(0, [...seen].findIndex((char, at) => char !== right[at]) - 40);
      return `${what} has shown ${seen.slice(from, from + 120)} in the place of ${right.slice(from, from + 120)}`;
    }
    return undefined;
  }
}

interface Span {
  readonly begun: number;
  readonly ended: number;
}

/** A state of the space, and the commit that has left it. That is undefined for the beginning of a life. */
interface Step {
  readonly state: State;
  readonly commit?: Commit<Notes>;
}

/**
 * Replays the commits of a space in their order. What a committed transaction has read must be the state before it, and any other read
 * must show a state that the space had while it ran.
 */
export class SpaceModel {
  readonly log: CommitLog<Notes>;
  readonly name: string;
  readonly #broken: Broken;
  #reads: (Span & { readonly notes: Notes })[] = [];
  #conflicts: (Span & { readonly prefix: string })[] = [];

  constructor(name: string, broken: Broken) {
    this.log = new CommitLog(name, broken);
    this.name = name;
    this.#broken = broken;
  }

  transact(
    caller: Caller,
    work: (tx: Transaction, notes: Notes, id: string) => unknown,
  ): Promise<MemDbError | undefined> {
    return this.log.commit(caller, async (tx, id) => {
      const notes = new Notes();
      await work(tx, notes, id);
      return notes;
    });
  }

  /** Returns whether the read has succeeded. */
  async read(caller: Caller, read: (notes: Notes) => Promise<unknown>): Promise<boolean> {
    const [notes, begun] = [new Notes(), this.log.moment()];
    const isDone = !((await caller.count(read(notes))) instanceof MemDbError);
    if (isDone) this.enter(notes, begun);
    return isDone;
  }

  /** For a read that has just ended. */
  enter(notes: Notes, begun: number): void {
    this.#reads.push({ notes, begun, ended: this.log.moment() });
  }

  /** For a run that has read only keys with this prefix, and has just been found in conflict. */
  enterConflict(prefix: string, begun: number): void {
    this.#conflicts.push({ prefix, begun, ended: this.log.moment() });
  }

  /** For a space at rest. Returns its state. */
  async judge(caller: Caller): Promise<State> {
    const steps: Step[] = [];
    for (const life of await this.log.read(caller)) {
      let state: State = new Map();
      steps.push({ state });
      for (const commit of life) {
        const misfit = commit.content.misfitIn(state);
        if (misfit !== undefined) this.#broken.add(`${commit.id} was committed, although ${misfit}`, this.name);
        state = applied(state, commit.content.writes);
        steps.push({ state, commit });
      }
    }
    for (const read of this.#reads) {
      const during = stepsDuring(steps, read);
      if (during.some(({ state }) => read.notes.misfitIn(state) === undefined)) continue;
      const [first, last] = [during[0], during.at(-1)].map((step) => step?.commit?.id ?? 'a drop');
      const misfit = read.notes.misfitIn(during.at(-1)?.state ?? new Map());
      this.#broken.add(`a read shows no state from ${first} to ${last}: ${misfit}`, this.name);
    }
    for (const { prefix, ...span } of this.#conflicts) {
      const changes = ({ commit }: Step): boolean =>
        commit?.content.writes.keys().some((name) => name.startsWith(prefix)) ?? true;
      if (!stepsDuring(steps, span).slice(1).some(changes))
        this.#broken.add(
          `a transaction has run again, although no key with the prefix ${prefix} had changed`,
          this.name,
        );
    }
    [this.#reads, this.#conflicts] = [[], []];
    return (steps.at(-1) as Step).state;
  }
}

function stepsDuring(steps: readonly Step[], { begun, ended }: Span): Step[] {
  const first = steps.findLastIndex(({ commit }) => commit !== undefined && commit.answered < begun);
  const later = steps.findIndex(({ commit }) => commit !== undefined && commit.begun > ended);
  return steps.slice(Math.max(0, first), later === -1 ? undefined : later);
}
