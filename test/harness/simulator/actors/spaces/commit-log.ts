import { MemDbError, type Transaction } from '@memdb/client';
import { SpaceCommand } from '@memdb/protocol';
import { AT_REST, type Broken, type Caller } from './space-use.js';

/** The key of the list in which a space has the ids of its commits. */
export const LOG = 'log';

/** One run of a transaction's function. Its times are those of `CommitLog.moment`. */
export interface Commit<Content> {
  readonly id: string;
  readonly content: Content;
  readonly begun: number;
  /** Infinite unless it was acknowledged. */
  answered: number;
  /** Whether the client has said, or implied by another run, that it has written nothing. */
  isVoid: boolean;
}

/** Runs a function as a transaction, and returns its result. */
export type Transact = (work: (tx: Transaction) => Promise<string>) => Promise<string>;

/**
 * Finds out which transactions a space has committed, and in which order. Each appends its id to a list without reading that, so it
 * conflicts with no other and hides no missing guard. A **life** of the space lasts until it is dropped.
 */
export class CommitLog<Content> {
  readonly name: string;
  acknowledged = 0;
  readonly #broken: Broken;
  readonly #commits: Map<string, Commit<Content>> = new Map();
  /** The longest list that was read in each life, by its first id. The transaction that ends a life has read all of it. */
  readonly #lives: Map<string | undefined, readonly string[]> = new Map();
  /** What was acknowledged since `read`. */
  #owed: string[] = [];
  #moments = 0;
  #ids = 0;

  constructor(name: string, broken: Broken) {
    this.name = name;
    this.#broken = broken;
  }

  moment(): number {
    return ++this.#moments;
  }

  /** `work` gets the id of each run. Returns the error of the call, if it has failed. */
  async commit(
    caller: Caller,
    work: (tx: Transaction, id: string) => Content | Promise<Content>,
    transact: Transact = (run) => caller.db.space(this.name).transaction(run),
  ): Promise<MemDbError | undefined> {
    const runs: Commit<Content>[] = [];
    const result = await caller.count(
      transact(async (tx) => {
        const [id, begun] = [`t${++this.#ids}`, this.moment()];
        const content = await work(tx, id);
        tx.list(LOG).pushLast([id]);
        const run = { id, content, begun, answered: Number.POSITIVE_INFINITY, isVoid: false };
        runs.push(run);
        this.#commits.set(id, run);
        return id;
      }),
    );
    const isFailed = result instanceof MemDbError;
    const kept = isFailed ? result.outcome === 'unknown' && runs.at(-1)?.id : result;
    for (const run of runs) run.isVoid = run.id !== kept;
    caller.note(this.name, `${this.name}: ${runs.map(({ id }) => id)} -> ${isFailed ? result.code : result}`);
    if (isFailed) return result;
    const committed = this.#commits.get(result) as Commit<Content>;
    committed.answered = Math.min(committed.answered, this.moment());
    this.#owed.push(result);
    this.acknowledged++;
    return undefined;
  }

  /** Ends the present life. `Space.drop` would take commits along that nobody has read. */
  async drop(caller: Caller): Promise<boolean> {
    const dropping = caller.db.space(this.name).transaction(async (tx) => {
      const ids = await this.#readIn(tx);
      if (ids.length !== 0) (tx as unknown as Commanding).addCommand([SpaceCommand.drop], 'the space');
      return ids.length !== 0;
    });
    return (await caller.count(dropping)) === true;
  }

  async #readIn(tx: Transaction): Promise<readonly string[]> {
    const ids = await tx.list(LOG).range(0, -1);
    const known = this.#lives.get(ids[0]) ?? [];
    if (ids.some((id, at) => id !== (known[at] ?? id)))
      this.#broken.add('its commits have changed their order', this.name);
    if (ids.length > known.length) this.#lives.set(ids[0], ids);
    return ids;
  }

  /** The space has gone back to an earlier state. */
  forget(): void {
    this.#lives.clear();
  }

  /** For a space at rest. Returns the commits of each life since the last call. The present life comes last, and may be empty. */
  async read(caller: Caller): Promise<Commit<Content>[][]> {
    const flag = (text: string): void => this.#broken.add(text, this.name);
    const present = await caller.db.space(this.name).transaction((tx) => this.#readIn(tx), AT_REST);
    const lives = [...this.#lives.values(), ...(present.length === 0 ? [present] : [])];
    if (lives.at(-1)?.length !== present.length) flag('it has lost commits that were read');
    const logged = new Set<string>();
    for (const id of lives.flat()) {
      if (logged.has(id)) flag(`${id} was committed twice`);
      if (this.#commits.get(id)?.isVoid !== false) flag(`${id} was committed, although it had failed`);
      logged.add(id);
    }
    for (const id of this.#owed) if (!logged.has(id)) flag(`${id} was acknowledged, and is lost`);
    this.#owed = [];
    for (const first of this.#lives.keys()) if (first !== present[0]) this.#lives.delete(first);
    return lives.map((ids) => ids.flatMap((id) => this.#commits.get(id) ?? []));
  }
}

interface Commanding {
  addCommand(words: readonly string[], subject: string): void;
}
