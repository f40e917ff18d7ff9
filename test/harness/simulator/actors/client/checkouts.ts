import { keyOf, MemDbError, prefixOf, type Transaction } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';
import { Program } from './program.js';
import { Shop } from './shop.js';

const DATABASE = 16;
const PROGRAMS = 3;
/** A function throws rather than put more names on a waiting list. */
const NAMES_MAX = 12;
const PATIENT = { timeoutMs: 10_000 };

/** What the function of an update throws: the list that it has seen. */
class FullList extends Error {
  readonly names: readonly string[];

  constructor(names: readonly string[]) {
    super('the list is full');
    this.names = names;
  }
}

/** A key to which updates append their names. */
interface WaitingList {
  readonly database: number;
  readonly key: string;
  /** The lists that calls have returned, or thrown. */
  readonly seen: (readonly string[])[];
  readonly refused: string[];
  calls: number;
}

/**
 * Programs of the client library run a `Shop`. Bursts of updates share rounds, and each sees a beginning of the final list. A deleted
 * range is gone.
 */
export class Checkouts extends Incidents {
  override readonly judgeMs: number = 60_000;
  readonly activity = { carts_ordered: 0, carts_sold_out: 0, jobs_shipped: 0, updates_stored: 0, ranges_deleted: 0 };
  readonly #programs: readonly Program[];
  readonly #running: Set<Promise<unknown>> = new Set();
  /** By order: whether its call has succeeded, or was said to have no effect. */
  readonly #orders: Map<string, boolean> = new Map();
  readonly #lists: WaitingList[] = [];
  readonly #shop: Shop = new Shop(this.random, (what) => this.#fail(what));
  #ids = 0;

  constructor(context: WorkloadContext) {
    super(context, 'checkouts', 0.4);
    this.useDatabase(DATABASE);
    this.#programs = Array.from({ length: PROGRAMS }, (_, index) => new Program(context, `shop-${index}`));
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const program = random.pick(this.#programs);
    if (random.chance(0.04)) program.disturb();
    else if (random.chance(0.03)) program.loseReplies();
    const kinds = [this.#deliver, this.#checkOut, this.#checkOut, this.#ship, this.#audit, this.#join, this.#join];
    const kind = random.pick([...kinds, this.#deleteRange]);
    const running = program.sleep(0).then(() => kind.call(this, program));
    this.#running.add(running);
    await running;
    this.#running.delete(running);
  }

  #fail(what: string): void {
    this.context.broken.add(what, 'shop');
  }

  #transact<Result>(
    program: Program,
    work: (tx: Transaction) => Result | Promise<Result>,
  ): Promise<Result | MemDbError> {
    return program.count(program.db.database(DATABASE).transaction(work));
  }

  async #deliver(program: Program): Promise<void> {
    await this.#transact(program, (tx) => this.#shop.deliver(tx));
  }

  /** Several programs may order the same cart. */
  async #checkOut(program: Program): Promise<void> {
    const { random } = this;
    const [cart, filling] = this.#shop.newCart(program.db.database(DATABASE));
    await program.count(filling);
    const order = async (buyer: Program, attempt: number): Promise<void> => {
      const id = `${cart}/${attempt}`;
      const result = await this.#transact(buyer, (tx) => this.#shop.order(tx, id));
      buyer.note('shop', `orders ${id}: ${result}`);
      const isError = result instanceof MemDbError;
      if (!isError || result.outcome === 'not-applied') this.#orders.set(id, result === true);
      if (result === true) this.activity.carts_ordered++;
      if (!isError || result.code !== 'out-of-bounds') return;
      this.activity.carts_sold_out++;
      this.context.workload.done++;
    };
    await Promise.all(
      Array.from({ length: random.pick([1, 1, 3]) }, (_, at) => order(random.pick(this.#programs), at)),
    );
  }

  async #ship(program: Program): Promise<void> {
    const job = await this.#transact(program, (tx) => this.#shop.ship(tx));
    if (typeof job === 'string') this.activity.jobs_shipped++;
  }

  async #audit(program: Program): Promise<void> {
    await this.#transact(program, (tx) => this.#shop.checkBooks(tx));
  }

  /** A burst of updates, of which some wait. */
  async #join(program: Program): Promise<void> {
    const { random } = this;
    if ((this.#lists.at(-1)?.calls ?? Number.POSITIVE_INFINITY) > 2 * NAMES_MAX)
      this.#lists.push({ database: random.pick([0, DATABASE]), key: this.newKey(), seen: [], refused: [], calls: 0 });
    const list = this.#lists.at(-1) as WaitingList;
    const join = async (member: Program): Promise<void> => {
      const name = `${list.calls++}`;
      const waitMs = random.pick([0, 0, 0, 0, 0, 3, 300]);
      const known = Math.max(0, ...list.seen.map(({ length }) => length));
      const change = async (names: string[] = []): Promise<string[]> => {
        if (waitMs !== 0) await member.sleep(waitMs);
        if (names.length >= NAMES_MAX) throw new FullList(names);
        return [...names, name];
      };
      const update = member.db.database(list.database).json<string[]>().update(list.key, change);
      const result = await member.count(
        update.catch((error) => (error instanceof FullList ? error : Promise.reject(error))),
      );
      member.note(list.key, `joins as ${name}: ${result}`);
      if (!Array.isArray(result) && (result instanceof FullList || result.outcome === 'not-applied'))
        list.refused.push(name);
      if (result instanceof MemDbError) return;
      list.seen.push(result instanceof FullList ? result.names : result);
      if (result instanceof FullList) return;
      this.activity.updates_stored++;
      if (result.length <= known)
        this.#fail(`${name} is at ${result.length} of ${list.key}, which had ${known} before its call`);
    };
    const members = [program, random.pick(this.#programs)];
    await Promise.all(Array.from({ length: random.pick([1, 4, 10]) }, () => join(random.pick(members))));
  }

  async #deleteRange(program: Program): Promise<void> {
    const database = program.db.database(this.random.pick([0, DATABASE]));
    const id = ++this.#ids;
    const keys = [0, 1, 2, 3].map((at) => `redis:${keyOf(id, at)}`);
    const stored = await resultsOf(database.setMany(keys.map((key) => [key, 'v'])));
    if (stored.some(({ error }) => error !== undefined)) return;
    const bounds = { prefix: `redis:${prefixOf(id)}`, start: keys[1] };
    const first = await program.count(database.deleteRange(bounds));
    const last = first instanceof MemDbError ? await program.count(database.deleteRange(bounds)) : first;
    const found = await resultsOf(database.getMany(keys));
    if (last instanceof MemDbError || found.some(({ error }) => error !== undefined)) return;
    this.activity.ranges_deleted++;
    const left = found.flatMap(({ key, value }) => (value === undefined ? [] : key));
    const isCounted = last === 3 || (first instanceof MemDbError && first.outcome === 'unknown');
    if (`${left}` !== keys[0] || !isCounted)
      this.#fail(`deleteRange has counted ${last} of range ${id}, and left ${left}`);
    await resultsOf(database.deleteMany([keys[0]]));
  }

  async judge(): Promise<void> {
    await Promise.all(this.#running);
    const auditor = new Program(this.context, 'auditor');
    const store = auditor.db.database(DATABASE);
    const ids = new Set(await store.transaction((tx) => this.#shop.checkBooks(tx), PATIENT));
    for (const [id, isOrdered] of this.#orders)
      if (ids.has(id) !== isOrdered)
        this.#fail(`the call of ${id} has said that it is ${isOrdered ? '' : 'not '}ordered`);
    for (const { database, key, seen, refused } of this.#lists) {
      const names = await auditor.db
        .database(database)
        .json<string[]>()
        .update(key, (last = []) => last, PATIENT);
      const stray = seen.find((list) => `${names.slice(0, list.length)}` !== `${list}`);
      if (stray !== undefined) this.#fail(`an update of ${key} has seen ${stray}, and the list ends as ${names}`);
      if (new Set(names).size < names.length || refused.some((name) => names.includes(name)))
        this.#fail(`${key} ends as ${names}, although each counts once, and ${refused} were refused`);
    }
    for (const { db } of [...this.#programs, auditor]) void db.close();
  }
}
