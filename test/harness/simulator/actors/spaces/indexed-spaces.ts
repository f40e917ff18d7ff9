import { MemDbError, type Transaction, type TransactionRows, table } from '@memdb/client';
import { checkSpaces, nodesWithRecordOf } from '../../checks/check-spaces.js';
import type { SimRandom } from '../../world/sim-random.js';
import { applied, entriesOf, Notes, SpaceModel, type State } from './space-model.js';
import { AT_REST, type Caller, hasMarks, type SpaceContext, type SpaceUse } from './space-use.js';

interface Row {
  readonly status?: string | undefined;
  readonly rank: number;
  readonly email?: string | undefined;
  /** The writer, which no index has. */
  readonly by: string;
}

const PREFIX = 'row:';
const BY_STATUS = ['status', 'rank'] as const;
/** The table as two versions of a program have it. */
const OLD = table<Row, Row, { byStatus: typeof BY_STATUS }>({ prefix: PREFIX }, undefined, { byStatus: BY_STATUS });
const OF_NEW = { byStatus: BY_STATUS, email: { unique: ['email'] }, byWriter: ['by'] } as const;
const NEW = table<Row, Row, typeof OF_NEW>({ prefix: PREFIX }, undefined, OF_NEW);
const STATUSES = ['new', 'open', 'done', undefined];
const EMAILS = Array.from({ length: 12 }, (_, at) => `${at}@example.com`);
/** A write indexes 32 rows beside its own, and a step of a build 1,000. */
const SIZES = [10, 80, 80, 1100];
const FILLED_AT_ONCE = 110;
const CALLS_PER_SPACE = 60;

interface Query {
  readonly status: string | null;
  readonly start: number | undefined;
  readonly reverse: boolean;
  readonly limit: number | undefined;
  readonly counts: boolean;
}

interface Indexed {
  readonly model: SpaceModel;
  readonly ids: readonly string[];
  /** The rows that a writer without the table is yet to store. */
  readonly missing: string[];
  calls: number;
}

/** Tables whose indexes are built, pruned and queried while several programs write them (docs/design/indexes.md#invariants). */
export class IndexedSpaces implements SpaceUse {
  readonly activity = {
    queries_guarded: 0,
    queries_read: 0,
    duplicates_refused: 0,
    indexes_pruned: 0,
    rows_written: 0,
  };
  readonly keys: string[] = [];
  readonly #context: SpaceContext;
  readonly #random: SimRandom;
  readonly #prefix: string;
  readonly #spaces: Indexed[] = [];
  readonly #inUse: Indexed[];
  /** A space that is written outside transactions, and whose rows expire. It has no model, and never loses its unique index. */
  readonly #loose: string;

  constructor(context: SpaceContext, prefix: string) {
    this.#context = context;
    this.#random = context.cluster.world.random.fork('indexed spaces');
    this.#prefix = prefix;
    this.#loose = this.#newName('loose');
    this.#inUse = [this.#newSpace(this.#random.pick(SIZES)), this.#newSpace(SIZES[1])];
  }

  get commits(): number {
    return this.#spaces.reduce((sum, { model }) => sum + model.log.acknowledged, 0);
  }

  #newName(kind: string): string {
    this.keys.push(`${this.#prefix}${kind}-${this.keys.length}`);
    return this.keys[this.keys.length - 1];
  }

  #newSpace(size: number): Indexed {
    const ids = Array.from({ length: size }, (_, at) => `${at}`.padStart(4, '0'));
    const space = {
      model: new SpaceModel(this.#newName('table'), this.#context.broken),
      ids,
      missing: [...ids],
      calls: 0,
    };
    this.#spaces.push(space);
    return space;
  }

  async stage(caller: Caller): Promise<void> {
    const random = this.#random;
    const at = random.below(this.#inUse.length);
    // The first space stays. The others are left as they are, often with half an index, for the check of what the nodes hold.
    if (at !== 0 && ++this.#inUse[at].calls > CALLS_PER_SPACE)
      this.#inUse[at] = this.#newSpace(random.pick(SIZES.slice(0, -1)));
    const space = this.#inUse[at];
    const kinds = [
      ...[this.#write, this.#write, this.#write, this.#writeGuarded, this.#writeGuarded, this.#query],
      ...[this.#writeLoosely, this.#writeLoosely, random.pick([this.#readLoose, this.#prune, this.#interruptBuild])],
    ];
    if (space.missing.length !== 0 && random.chance(0.7)) await this.#fill(caller, space);
    else await (hasMarks(caller) ? random.pick(kinds) : this.#write).call(this, caller, space);
  }

  /** With an id, it mostly has the same place in `byStatus` as before. */
  #newRow(by: string, emailShare: number, id?: string): Row {
    const random = this.#random;
    const email = random.chance(emailShare) ? random.pick(EMAILS) : undefined;
    const place = id !== undefined && random.chance(0.7) ? Number(id) : random.below(100);
    return { status: STATUSES[place % STATUSES.length], rank: (place % 19) - 5, email, by };
  }

  async #fill(caller: Caller, { model, missing, ids: all }: Indexed): Promise<void> {
    const ids = missing.splice(0, FILLED_AT_ONCE);
    const error = await model.transact(caller, (tx, notes, id) => {
      for (const one of ids) {
        notes.writes.set(PREFIX + one, JSON.stringify(this.#newRow(id, 4 / all.length, one)));
        tx.set(PREFIX + one, notes.writes.get(PREFIX + one) as string);
      }
    });
    if (error !== undefined) missing.push(...ids);
  }

  /** Writes or deletes some rows, as the new program, the old one, or one that knows no table. Returns whether the unique index came along. */
  #change(caller: Caller, { ids }: Indexed, tx: Transaction, notes: Notes, by: string): boolean {
    const random = this.#random;
    const writer = hasMarks(caller) ? random.pick([NEW, OLD, OLD, undefined]) : undefined;
    let isUnique = false;
    for (let left = 1 + random.below(3); left > 0; left--) {
      const id = random.chance(0.6) ? ids[random.below(10)] : random.pick(ids);
      const row = this.#newRow(by.padEnd(random.pick([0, 0, 0, 300])), 0.4, id);
      const isNoRow = writer === undefined && random.chance(0.1);
      const value = random.chance(0.25) ? undefined : isNoRow ? '[]' : JSON.stringify(row);
      notes.writes.set(PREFIX + id, value);
      if (value === undefined) tx.delete(PREFIX + id);
      else if (writer === undefined) tx.set(PREFIX + id, value);
      else void tx.table(writer).set(id, row);
      isUnique ||= writer === NEW && value !== undefined;
    }
    return isUnique;
  }

  /** `work` returns whether it has brought the unique index. It may then add no duplicate, and only one that adds some is refused. */
  async #transact(
    caller: Caller,
    { model }: Indexed,
    work: (tx: Transaction, notes: Notes, id: string) => boolean | Promise<boolean>,
  ): Promise<boolean> {
    const begun = model.log.moment();
    let writes = new Notes().writes;
    const error = await model.transact(caller, async (tx, notes, id) => {
      const isUnique = await work(tx, notes, id);
      writes = notes.writes;
      if (isUnique) notes.sawBefore('a unique index', false, (state) => addsDuplicate(state, notes.writes));
    });
    if (error?.code !== 'duplicate') return error === undefined;
    const refusal = new Notes();
    refusal.saw('the error duplicate', true, (state) => addsDuplicate(state, writes));
    model.enter(refusal, begun);
    this.activity.duplicates_refused++;
    return false;
  }

  #write(caller: Caller, space: Indexed): Promise<unknown> {
    return this.#transact(caller, space, (tx, notes, id) => this.#change(caller, space, tx, notes, id));
  }

  async #writeGuarded(caller: Caller, space: Indexed): Promise<void> {
    const random = this.#random;
    const query = this.#newQuery();
    const seen = Promise.withResolvers<string | undefined>();
    const touched = seen.promise.then(async (id) => id && random.chance(0.4) && this.#touch(caller, space, id));
    const isDone = await this.#transact(caller, space, async (tx, notes, id) => {
      const isUnique = random.chance(0.3) && this.#change(caller, space, tx, notes, id);
      seen.resolve(await ask(tx.table(OLD), query, notes));
      await caller.sleep(random.pick([0, 10, 60]));
      return this.#change(caller, space, tx, notes, id) || isUnique;
    });
    seen.resolve(undefined);
    await touched;
    this.activity.queries_guarded += Number(isDone);
  }

  /** Changes a row, and none of its entries in `byStatus`. */
  #touch(caller: Caller, { model }: Indexed, id: string): Promise<unknown> {
    return model.transact(caller, async (tx, notes, by) => {
      const text = await tx.get(PREFIX + id);
      if (text?.startsWith('{') !== true) return;
      notes.writes.set(PREFIX + id, JSON.stringify({ ...JSON.parse(text), by }));
      tx.set(PREFIX + id, notes.writes.get(PREFIX + id) as string);
    });
  }

  #newQuery(): Query {
    const random = this.#random;
    const [status, start] = [random.pick(STATUSES) ?? null, random.pick([undefined, undefined, 0, 10])];
    const limit = random.pick([undefined, undefined, 3]);
    return { status, start, reverse: random.chance(0.5), limit, counts: random.chance(0.3) };
  }

  /** All rows by one index may take several pages. */
  async #query(caller: Caller, { model }: Indexed, limits = {}): Promise<boolean> {
    const space = caller.db.space(model.name);
    const readAll = async (notes: Notes): Promise<void> => {
      const rows = await Array.fromAsync(space.table(NEW).by('byWriter').range(limits), ({ id, value }) => [id, value]);
      notes.saw('a whole index', rows.sort(), rowsOf);
    };
    const isDone = await model.read(caller, (notes) =>
      limits === AT_REST || this.#random.chance(0.3) ? readAll(notes) : ask(space.table(OLD), this.#newQuery(), notes),
    );
    this.activity.queries_read += Number(isDone);
    return isDone;
  }

  /** The old program removes the indexes of the new one, and one without indexes removes all. */
  async #prune(caller: Caller, { model }: Indexed): Promise<void> {
    const space = caller.db.space(model.name);
    const rows = this.#random.chance(0.5) ? space.table(OLD) : space.table(table({ prefix: PREFIX }));
    const report = await caller.count(rows.prepare({ prune: true }));
    if (!(report instanceof MemDbError)) this.activity.indexes_pruned += report.pruned;
  }

  /** Leaves a build in the middle of a new space, and deletes the row at which it is to go on, or all rows. */
  async #interruptBuild(caller: Caller): Promise<void> {
    const space = caller.db.space(this.#newName('left'));
    const names = Array.from({ length: 40 }, (_, at) => `${PREFIX}${10 + at}`);
    await caller.count(space.setMany(names.map((name) => [name, JSON.stringify(this.#newRow('', 0))])));
    await caller.count(space.table(OLD).set('10', this.#newRow('', 0)));
    await caller.count(space.deleteMany(names.slice(this.#random.pick([0, 30]), this.#random.pick([35, 40]))));
  }

  async #writeLoosely(caller: Caller): Promise<void> {
    const random = this.#random;
    const rows = caller.db.space(this.#loose).table(NEW);
    const [id, row] = [`${random.below(16)}`, this.#newRow(''.padEnd(random.pick([0, 2000])), 0.9)];
    const writes: (() => Promise<unknown>)[] = [
      () => rows.set(id, row),
      () => rows.set(id, row, { ttlMs: random.pick([20, 300]) }),
      () => rows.setIfAbsent(id, row),
      () => rows.update(id, (old) => ({ ...row, ...old, email: row.email })),
      () => rows.delete(id),
    ];
    this.activity.rows_written += Number(!((await caller.count(random.pick(writes)())) instanceof MemDbError));
  }

  async #readLoose(caller: Caller, _: unknown, limits = {}): Promise<boolean> {
    const flag = (text: string): void => this.#context.broken.add(text, this.#loose);
    const read = async (tx: Transaction) => {
      const rows = tx.table(NEW);
      const scanned = await Array.fromAsync(rows.range());
      await caller.sleep(this.#random.pick([0, 30]));
      return { scanned, found: await Array.fromAsync(rows.by('email').range()), count: await rows.by('email').count() };
    };
    const result = await caller.count(caller.db.space(this.#loose).transaction(read, limits));
    if (result instanceof MemDbError) return false;
    const { scanned, found, count } = result;
    const emails = scanned.flatMap(({ value }) => value.email ?? []);
    const [one, other] = [scanned, found].map((rows) => `${rows.map((row) => JSON.stringify(row)).sort()}`);
    if (new Set(emails).size < emails.length) flag(`its rows have the addresses ${emails}`);
    if (one !== other || count !== scanned.length)
      flag(`a scan has ${scanned.length} rows, its index ${found.length} or others, and a count ${count}`);
    return true;
  }

  /** Only at rest: a read that a fault has interrupted takes a round, whose tombstone stays until its purge. */
  async #queryEmptyTables(caller: Caller): Promise<void> {
    const { cluster, broken } = this.#context;
    const [absent, other] = [`${this.#prefix}never-${this.keys.length}`, this.#newName('other')];
    await caller.db.space(other).set('other', '', AT_REST);
    for (const space of [other, absent].map((name) => caller.db.space(name))) {
      const before = await space.size(AT_REST);
      await caller.count(space.table(NEW).by('email').first());
      await caller.count(space.transaction((tx) => tx.table(NEW).by('byStatus').count()));
      if ((await space.size(AT_REST)).bytes !== before.bytes)
        broken.add('a query has stored an index without rows', other);
    }
    for (const node of nodesWithRecordOf(cluster, absent)) broken.add(`a query has left a record at ${node}`, absent);
  }

  onRestored(isOutdated: boolean): void {
    if (isOutdated) for (const { model } of this.#spaces) model.log.forget();
  }

  async judge(caller: Caller): Promise<void> {
    const { cluster, broken } = this.#context;
    // The last queries complete the indexes.
    checkSpaces(cluster, broken);
    for (const space of this.#spaces) {
      const isRead = !hasMarks(caller) || (await this.#query(caller, space, AT_REST));
      if (!isRead) broken.add('it cannot be queried at the end', space.model.name);
      await space.model.judge(caller);
    }
    if (!hasMarks(caller)) return;
    if (!(await this.#readLoose(caller, undefined, AT_REST))) broken.add('it cannot be read at the end', this.#loose);
    await this.#queryEmptyTables(caller);
  }
}

/** In the order of their ids. */
function rowsOf(state: State): [id: string, row: Row][] {
  const objects = entriesOf(state, PREFIX).filter(([, value]) => value.startsWith('{'));
  return objects.map(([name, value]) => [name.slice(PREFIX.length), JSON.parse(value)]);
}

/** Returns the id of the first row that it has read. */
async function ask(
  rows: Pick<TransactionRows<Row, Row, { byStatus: typeof BY_STATUS }>, 'by'>,
  query: Query,
  notes: Notes,
): Promise<string | undefined> {
  const { status, start, reverse, limit, counts } = query;
  const selected = rows.by('byStatus', status);
  const seen = await (counts
    ? selected.count({ start })
    : Array.fromAsync(selected.range({ start, reverse, limit }), ({ id, value }) => [id, value]));
  notes.saw(`the query ${JSON.stringify(query)}`, seen, (state) => {
    const found = rowsOf(state).filter(([, row]) => (row.status ?? null) === status && row.rank >= (start ?? row.rank));
    found.sort(([, one], [, other]) => one.rank - other.rank);
    return counts ? found.length : (reverse ? found.reverse() : found).slice(0, limit);
  });
  return typeof seen === 'number' ? undefined : (seen[0]?.[0] as string | undefined);
}

function addsDuplicate(before: State, writes: ReadonlyMap<string, string | undefined>): boolean {
  const emailOf = (value = ''): string | undefined => /"email":"(.*?)"/.exec(value)?.[1];
  const after = applied(before, writes);
  return writes.entries().some(([name, value]) => {
    const email = emailOf(value);
    if (email === undefined || email === emailOf(before.get(name))) return false;
    return after.entries().some(([other, text]) => other !== name && emailOf(text) === email);
  });
}
