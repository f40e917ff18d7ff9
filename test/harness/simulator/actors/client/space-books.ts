import { MemDbError, type Space, type Transaction } from '@memdb/client';
import { capabilitiesOf, keyHash, textBytes, viewOf } from '@memdb/protocol';
import { checkSpaces, nodesWithRecordOf, SeenVersions } from '../../checks/check-spaces.js';
import { checkLinearizable, type Operation } from '../../checks/linearizability.js';
import { type RegisterInput, type RegisterOutput, registerModel } from '../../checks/register-model.js';
import type { SimRandom } from '../../world/sim-random.js';
import { AT_REST, type Caller, type SpaceContext, type SpaceUse } from '../spaces/space-use.js';

const BOOKS_IN_USE = 4;
/** A book is left alone after so many calls, since the search for their order grows fast. */
const CALLS_PER_BOOK = 36;
const ACCOUNTS = ['a0', 'a1', 'a2', 'a3'];
/** Their values make a tree of several pages, and some have pages of their own. */
const NOTES = ['n0', 'n1', 'n2', 'n3', 'n4', 'n5'];
const NAMES = ['head', ...ACCOUNTS, 'count', ...NOTES];
/** Keys that never exist. After so many reads, a transaction reads from a snapshot. */
const BLANKS = Array.from({ length: 17 }, (_, blank) => `blank${blank}`);
const YEAR_MS = 365 * 86_400_000;
/** The time in which the nodes must have removed what has expired. */
const VANISHED_MS = 10_000;

/** The values of `NAMES`. */
type State = readonly (string | undefined)[];
const EMPTY: State = NAMES.map(() => undefined);

interface Book {
  readonly name: string;
  /** Whether anything may end it. */
  readonly isMortal: boolean;
  readonly history: Operation<RegisterInput, RegisterOutput>[];
  calls: number;
  isCreated: boolean;
}

/**
 * Many small spaces, held to the invariants of docs/design/spaces.md. Each run of a transaction gives the key `head` a new value, which
 * names the whole state that it leaves. So a space is one register, whose history must be linearizable, and each read must show the
 * state of its head.
 */
export class SpaceBooks implements SpaceUse {
  readonly activity = { space_transactions: 0, spaces_dropped: 0, space_writes_refused: 0, brief_spaces: 0 };
  readonly keys: string[] = [];
  #versions: SeenVersions = new SeenVersions();
  readonly #context: SpaceContext;
  readonly #random: SimRandom;
  readonly #prefix: string;
  readonly #books: Book[] = [];
  readonly #inUse: Book[] = [];
  readonly #states: Map<string | undefined, State> = new Map([[undefined, EMPTY]]);
  /** Spaces whose keys all expire soon. */
  readonly #brief: string[] = [];
  /** Spaces that have got an expiry, and have then lost their only key. */
  readonly #guests: string[] = [];
  #moments = 0;

  constructor(context: SpaceContext, prefix: string) {
    this.#context = context;
    this.#random = context.cluster.world.random.fork('space books');
    this.#prefix = prefix;
  }

  get commits(): number {
    return this.activity.space_transactions;
  }

  /** A new cluster has versions of its own. */
  onRestored(): void {
    this.#versions = new SeenVersions();
  }

  /** Begins with two spaces whose names have one hash. Not for a load, whose checks tell keys apart by their hashes. */
  useTwins(): void {
    for (const name of this.#namesWithOneHash()) this.#inUse.push(this.#newBook(name));
  }

  #namesWithOneHash(): [string, string] {
    const hashSeed = this.#context.cluster.topology?.hashSeed ?? 0;
    const bytes = textBytes(`${this.#prefix}twin-00000000`);
    const view = viewOf(bytes);
    const nameOf = (number: number): string => `${this.#prefix}twin-${digitsOf(number)}`;
    const numbers = new Map<number, number>();
    for (let number = 0; ; number++) {
      bytes.set(textBytes(digitsOf(number)), bytes.length - 8);
      const hash = keyHash(bytes, view, 0, bytes.length, hashSeed) | 0;
      const twin = numbers.get(hash);
      if (twin !== undefined) return [nameOf(twin), nameOf(number)];
      numbers.set(hash, number);
    }
  }

  #newName(kind: string): string {
    this.keys.push(`${this.#prefix}${kind}-${this.keys.length}.`);
    return this.keys[this.keys.length - 1];
  }

  #newBook(name: string = this.#newName('book')): Book {
    if (!this.keys.includes(name)) this.keys.push(name);
    const book = { name, isMortal: this.#random.chance(0.7), history: [], calls: 0, isCreated: false };
    this.#books.push(book);
    return book;
  }

  async stage(caller: Caller): Promise<void> {
    const random = this.#random;
    const at = random.below(BOOKS_IN_USE);
    if ((this.#inUse[at]?.calls ?? CALLS_PER_BOOK) === CALLS_PER_BOOK) this.#inUse[at] = this.#newBook();
    const book = this.#inUse[at];
    book.calls++;
    const kinds = [
      ...Array(5).fill(this.#transfer),
      ...[this.#read, this.#read, this.#page, this.#readVersion, this.#readVersion, this.#overwrite],
      ...(book.isMortal ? [this.#end, this.#end] : []),
      random.pick([this.#read, this.#writeBriefly, this.#emptyGuest]),
    ];
    await random.pick(kinds).call(this, caller, book);
  }

  async #readSlowly(caller: Caller, tx: Transaction): Promise<State> {
    const random = this.#random;
    const reads: Promise<string | undefined>[] = [];
    if (random.chance(0.3)) await Promise.all(BLANKS.map((name) => tx.get(name)));
    for (const name of NAMES) {
      reads.push(tx.get(name));
      if (random.chance(0.1)) await reads.at(-1);
      if (random.chance(0.05)) await caller.sleep(random.pick([0, 2, 20]));
    }
    return Promise.all(reads);
  }

  #checkState({ name }: Book, state: State): void {
    if (`${state}` === `${this.#states.get(state[0])}`) return;
    const shown = state.map((value) => value?.slice(0, 12));
    this.#context.broken.add(`a read has found a state that nobody has left: ${shown}`, name);
  }

  /** Enters a call that has ended into the history. `output` is undefined if it may take effect later. */
  #enter(caller: Caller, book: Book, begun: number, input: RegisterInput, output: RegisterOutput | undefined): void {
    const answered = output === undefined ? Number.POSITIVE_INFINITY : ++this.#moments;
    book.history.push({ input, output, begun, answered });
    caller.note(book.name, `${book.name} from ${begun} to ${answered}: ${JSON.stringify([input, output])}`);
  }

  async #transfer(caller: Caller, book: Book): Promise<void> {
    const random = this.#random;
    const begun = ++this.#moments;
    let last: { expected: string | undefined; next: string; count: bigint } | undefined;
    const call = caller.db.space(book.name).transaction(async (tx) => {
      const before = await this.#readSlowly(caller, tx);
      this.#checkState(book, before);
      const state = new Map(NAMES.map((name, at) => [name, before[at]]));
      const store = (name: string, value: string | undefined): void => {
        state.set(name, value);
        if (value === undefined) tx.delete(name);
        else tx.set(name, value, random.chance(0.3) ? { ttlMs: YEAR_MS + random.below(1000) } : {});
      };
      const head = `t${++this.#moments}`;
      store('head', head);
      for (const amount of [1, -1]) {
        const name = random.pick(ACCOUNTS);
        const balance = Number(state.get(name) ?? 0) + amount;
        store(name, balance === 0 ? undefined : `${balance}`);
      }
      store(random.pick(NOTES), random.chance(0.2) ? undefined : head.padEnd(random.pick([0, 240, 240, 700]), '.'));
      const count = BigInt(state.get('count') ?? 0) + 1n;
      state.set('count', `${count}`);
      if (random.chance(0.3)) tx.hash('zlog').set(head, head.padEnd(random.pick([0, 200])));
      this.#states.set(head, [...state.values()]);
      last = { expected: before[0], next: head, count };
      return tx.add('count', 1);
    });
    const result = await caller.count(call);
    if (last === undefined || (result instanceof MemDbError && result.outcome === 'not-applied')) return;
    const { expected, next, count } = last;
    if (result instanceof MemDbError)
      return this.#enter(caller, book, begun, { kind: 'cas', expected, next }, undefined);
    this.#enter(
      caller,
      book,
      begun,
      { kind: 'cas', expected, next },
      { kind: 'compared', applied: true, actual: expected },
    );
    book.isCreated = true;
    this.activity.space_transactions++;
    if (result.sum !== count) this.#context.broken.add(`an add has the sum ${result.sum}, not ${count}`, book.name);
  }

  async #record(caller: Caller, book: Book, read: (space: Space) => Promise<State | undefined>): Promise<boolean> {
    const begun = ++this.#moments;
    const state = await caller.count(read(caller.db.space(book.name)));
    if (state === undefined || state instanceof MemDbError) return false;
    this.#enter(caller, book, begun, { kind: 'get' }, { kind: 'value', value: state[0] });
    return true;
  }

  #read(caller: Caller, book: Book, options = {}): Promise<boolean> {
    const read = async (tx: Transaction): Promise<State> => {
      const state = await this.#readSlowly(caller, tx);
      this.#checkState(book, state);
      return state;
    };
    return this.#record(caller, book, (space) => space.transaction(read, options));
  }

  /** One page of a range is from one moment. */
  #page(caller: Caller, book: Book): Promise<boolean> {
    return this.#record(caller, book, async (space) => {
      const range = space.range({ reverse: this.#random.chance(0.5) });
      const { rows = [] } = (await range.nextPage()) ?? {};
      const state = NAMES.map((name) => rows.find(({ key }) => key === name)?.value);
      this.#checkState(book, state);
      return state;
    });
  }

  #readVersion(caller: Caller, book: Book): Promise<boolean> {
    return this.#record(caller, book, async (space) => {
      const { value, stamp } = await space.getVersion('head');
      const flaw = this.#versions.see(book.name, stamp.counter, value);
      if (flaw !== undefined) this.#context.broken.add(flaw, book.name);
      return [value];
    });
  }

  /** Ends a space by `drop`, or at some later time by its expiry or `deleteRange`. */
  async #end(caller: Caller, book: Book): Promise<void> {
    const { db } = caller;
    const begun = ++this.#moments;
    const way = this.#random.pick(['drop', 'drop', 'drop', 'expiry', 'range'] as const);
    const calls = {
      drop: () => db.space(book.name).drop(),
      expiry: () => db.space(book.name).expire({ ttlMs: this.#random.pick([1, 50, 400]) }),
      range: () => db.deleteRange({ prefix: book.name }),
    };
    const result = await caller.count<boolean | number>(calls[way]());
    const hasFailed = result instanceof MemDbError;
    if (hasFailed ? result.outcome === 'not-applied' : way === 'expiry' && result === false) return;
    const isDone = way === 'drop' && !hasFailed;
    if (isDone && result) this.activity.spaces_dropped++;
    this.#enter(caller, book, begun, { kind: 'set', value: undefined }, isDone ? { kind: 'done' } : undefined);
  }

  /** These writes are in no history, since they may have no effect on a space. */
  async #overwrite({ db }: Caller, book: Book): Promise<void> {
    const { name, isCreated, isMortal } = book;
    const mustExist = isCreated && !isMortal;
    const writes: (() => Promise<unknown>)[] = [
      () => db.delete(name),
      () => db.delete(name, { consistency: 'serial' }),
      ...(mustExist ? [() => db.set(name, 'a string'), () => db.hash(name).set('field', 'value')] : []),
    ];
    const result = await this.#random
      .pick(writes)()
      .catch((error: unknown) => error);
    if (result instanceof MemDbError) this.activity.space_writes_refused += Number(result.code === 'wrong-type');
    else if (mustExist) this.#context.broken.add('a write to the key of a space has not been refused', name);
  }

  /** Only at rest: a read that a fault has interrupted takes a round, whose tombstone stays until its purge. */
  async #readAbsent(caller: Caller): Promise<void> {
    const name = `${this.#prefix}never-${++this.#moments}`;
    const space = caller.db.space(name);
    await space.size(AT_REST);
    await space.range(AT_REST).nextPage();
    await space.transaction((tx) => this.#readSlowly(caller, tx), AT_REST);
    const [node] = nodesWithRecordOf(this.#context.cluster, name);
    if (node !== undefined) this.#context.broken.add(`reading an absent space has left a record at ${node}`, name);
  }

  /** Nobody uses such a space again. */
  async #writeBriefly(caller: Caller): Promise<void> {
    const random = this.#random;
    const name = this.#newName('brief');
    this.#brief.push(name);
    for (let left = 1 + random.below(3); left > 0; left--) {
      const entries = NOTES.filter(() => random.chance(0.6)).map((key) => [key, key.padEnd(250)] as const);
      const ttlMs = random.pick([30, 200, 900]);
      const result = await caller.count(
        caller.db.space(name).transaction((tx) => {
          for (const [key, value] of entries) tx.set(key, value, { ttlMs });
        }),
      );
      if (!(result instanceof MemDbError)) this.activity.brief_spaces++;
    }
  }

  async #emptyGuest(caller: Caller): Promise<void> {
    const name = this.#newName('guest');
    const space = caller.db.space(name);
    if (!capabilitiesOf(caller.db.topology?.format ?? 0).emptySpaces) return;
    if ((await caller.count(space.set('cart', 'tea'))) instanceof MemDbError) return;
    if ((await caller.count(space.expire({ ttlMs: YEAR_MS }))) === true) this.#guests.push(name);
    await caller.count(space.delete('cart'));
  }

  async judge(caller: Caller): Promise<void> {
    const { cluster, broken, options } = this.#context;
    await Promise.all(this.#books.map((book) => this.#judgeBook(caller, book)));
    await this.#readAbsent(caller);
    for (const name of this.#guests)
      if ((await caller.db.space(name).expiresAt(AT_REST)) === undefined)
        broken.add('an empty space has lost its expiry', name);
    // A clock that was ahead has given late expiries.
    const brief = options.movesClocks ? [] : this.#brief;
    const lingering = (): string | undefined => {
      const held = checkSpaces(cluster, broken);
      return brief.find((name) => held.has(name));
    };
    let left = lingering();
    for (let waitedMs = 0; left !== undefined && waitedMs < VANISHED_MS; waitedMs += 1000, left = lingering())
      await caller.sleep(1000);
    if (left !== undefined) broken.add('an idle space stays although all its keys have expired', left);
  }

  async #judgeBook(caller: Caller, book: Book): Promise<void> {
    const { broken } = this.#context;
    if (!(await this.#read(caller, book, AT_REST))) broken.add('it cannot be read at the end', book.name);
    const verdict = checkLinearizable(registerModel, book.history);
    if (verdict !== 'linearizable') broken.add(`the history of a space is ${verdict}`, book.name);
  }
}

/** Eight hexadecimal digits that all vary from one number to the next. */
function digitsOf(number: number): string {
  return (Math.imul(number, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0');
}
