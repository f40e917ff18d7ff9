import { queue, type Space, type Transaction, table } from '@memdb/client';
import { capabilitiesOf, formatOf } from '@memdb/protocol';
import { checkSpaces } from '../../checks/check-spaces.js';
import type { SimRandom } from '../../world/sim-random.js';
import { BRIEF, Follower, isModelled } from './followers.js';
import { entriesOf, type Notes, SpaceModel, type State } from './space-model.js';
import { AT_REST, type Caller, hasMarks, type SpaceContext, type SpaceUse } from './space-use.js';

const numbered = (letter: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => letter + `${at}`.padStart(`${count}`.length, '0'));
const PREFIXES = ['a', 'm', 'z'];
/** A page has 1,000 keys. So with these between them, the keys of `a` and of `z` are in different pages. */
const MIDDLE = numbered('m', 1100);
const NAMES = [...numbered('a', 24), ...MIDDLE.filter((_, at) => at % 100 === 0), ...numbered('z', 24)];
const FILLED_AT_ONCE = 275;
const YEAR_MS = 365 * 86_400_000;
/** Its entries lie behind the keys, and must cause no change. */
const INDEXED = table({ prefix: 'z' }, undefined, { byWriter: ['by'] });

interface Followed {
  readonly model: SpaceModel;
  readonly followers: readonly Follower[];
  /** The names that it is yet to get. */
  readonly missing: string[];
}

/** Spaces whose ranges are read in transactions and from one moment, and whose changes are followed (docs/design/changes.md#invariants). */
export class FollowedSpaces implements SpaceUse {
  readonly keys: string[];
  readonly #activity = { ranges_guarded: 0, range_conflicts: 0, long_reads: 0, followed_spaces_dropped: 0 };
  readonly #context: SpaceContext;
  readonly #random: SimRandom;
  readonly #spaces: readonly Followed[];
  readonly #idleQueue: ReturnType<typeof queue>;
  /** Before a space's first write with marks, any change counts as one of all its keys. */
  readonly #hasExactGuards: boolean;

  constructor(context: SpaceContext, prefix: string) {
    const random = context.cluster.world.random.fork('followed spaces');
    this.#context = context;
    this.#random = random;
    this.#spaces = ['large', 'small', 'mortal'].map((kind) => {
      const model = new SpaceModel(`${prefix}followed-${kind}`, context.broken);
      const kinds = ['polling', 'polling', random.pick(['live', 'watching'] as const)] as const;
      const followers = kinds.map((one) => new Follower(context, random, model, one));
      return { model, followers, missing: kind === 'large' ? [...MIDDLE] : [] };
    });
    this.keys = this.#spaces.map(({ model }) => model.name);
    this.#idleQueue = queue(`${prefix}idle`);
    const { topology } = context.cluster;
    this.#hasExactGuards = topology !== undefined && capabilitiesOf(formatOf(topology)).markedSpaces;
  }

  get activity(): Record<string, number> {
    const copies = this.#followers.reduce((sum, { wholeCopies }) => sum + wholeCopies, 0);
    return { ...this.#activity, whole_copies: copies };
  }

  get commits(): number {
    return this.#spaces.reduce((sum, { model }) => sum + model.log.acknowledged, 0);
  }

  get #followers(): Follower[] {
    return this.#spaces.flatMap(({ followers }) => followers);
  }

  async stage(caller: Caller): Promise<void> {
    const random = this.#random;
    const space = random.pick(this.#spaces);
    const { model, followers, missing } = space;
    const kind = random.pick(['write', 'write', 'write', 'guard', 'guard', 'follow', 'follow', 'read']);
    if (missing.length !== 0 && random.chance(0.5)) await this.#fill(caller, space);
    else if (kind === 'follow') await random.pick(followers).stage(caller);
    else if (kind === 'write' || !hasMarks(caller)) await this.#write(caller, model);
    else if (kind === 'guard') await this.#writeGuarded(caller, model);
    else if (model.name.endsWith('mortal') && random.chance(0.4))
      this.#activity.followed_spaces_dropped += Number(await model.log.drop(caller));
    else await Promise.all([this.#read(caller, model), this.#write(caller, model)]);
  }

  async #fill(caller: Caller, { model, missing }: Followed): Promise<void> {
    const names = missing.splice(0, FILLED_AT_ONCE);
    const error = await model.transact(caller, (tx, notes) => {
      for (const name of names) store(tx, notes, name, '');
    });
    if (error !== undefined) missing.push(...names);
  }

  /** Writes or deletes some keys, and sometimes a run of neighbours, so that pages split and merge. */
  #change(caller: Caller, tx: Transaction, notes: Notes, id: string): void {
    const random = this.#random;
    const first = random.below(NAMES.length);
    const isRun = random.chance(0.15);
    const names = isRun ? NAMES.slice(first, first + 12) : [first, NAMES.length - 1 - first].map((at) => NAMES[at]);
    const deletedShare = isRun ? random.pick([0, 1]) : 0.35;
    for (const name of names) {
      const value = JSON.stringify({ by: id.padEnd(random.pick([0, 100, 200, 400])) });
      const expiry = random.chance(0.1) ? { ttlMs: YEAR_MS } : {};
      store(tx, notes, name, random.chance(deletedShare) ? undefined : value, expiry);
    }
    if (random.chance(0.1)) tx.set(BRIEF + random.below(3), id, { ttlMs: random.pick([20, 300]) });
    if (!hasMarks(caller)) return;
    if (random.chance(0.05)) tx.enqueue(this.#idleQueue, id, { key: 1, ifWaiting: 'replace' });
    if (!random.chance(0.05)) return;
    void tx.table(INDEXED).set('00', { by: id });
    notes.writes.set('z00', JSON.stringify({ by: id }));
  }

  /** Some pass a bound, so that the node takes their writes back. */
  #write(caller: Caller, model: SpaceModel): Promise<unknown> {
    return model.transact(caller, (tx, notes, id) => {
      this.#change(caller, tx, notes, id);
      if (this.#random.chance(0.05)) tx.add('stock', -1, { min: 0 });
    });
  }

  async #writeGuarded(caller: Caller, model: SpaceModel): Promise<void> {
    const random = this.#random;
    const prefix = random.pick(['a', 'a0', 'a1', 'z', 'z1', random.pick(PREFIXES)]);
    const options = { prefix, reverse: random.chance(0.5), limit: random.pick([undefined, undefined, 1, 5]) };
    let lastBegun: number | undefined;
    const error = await model.transact(caller, async (tx, notes, id) => {
      if (lastBegun !== undefined && this.#hasExactGuards) model.enterConflict(prefix, lastBegun);
      this.#activity.range_conflicts += Number(lastBegun !== undefined);
      lastBegun = model.log.moment();
      if (random.chance(0.3)) this.#change(caller, tx, notes, id);
      const rows = await Array.fromAsync(tx.range(options), ({ key, value }) => [key, value]);
      notes.saw(`tx.range(${JSON.stringify(options)})`, rows, (state) => rowsOf(state, options));
      await caller.sleep(random.pick([0, 10, 60]));
      this.#change(caller, tx, notes, id);
    });
    this.#activity.ranges_guarded += Number(error === undefined);
  }

  /** Reads all keys. The reader may lose the node that has its moment. */
  async #read(caller: Caller, model: SpaceModel, limits = {}): Promise<boolean> {
    const random = this.#random;
    const space = caller.db.space(model.name);
    const reverse = random.chance(0.5);
    const rowsIn = async (keys: Pick<Space | Transaction, 'range'>, options = {}) => {
      const rows: [string, string | undefined][] = [];
      for await (const { key, value } of keys.range({ ...options, reverse })) {
        if (rows.length === 0 && limits !== AT_REST && random.chance(0.2)) caller.cutOff?.(300, false, 0.5);
        if (isModelled(key)) rows.push([key, value]);
      }
      return rows;
    };
    const ways = {
      range: () => rowsIn(space, limits),
      transaction: () => space.transaction((tx) => rowsIn(tx), limits),
      getMany: async () => {
        const names = [...new Set([...NAMES, ...MIDDLE])].sort();
        const read = await space.getMany(reverse ? names.reverse() : names, limits);
        return read.flatMap(({ key, value, error }) => {
          if (error !== undefined) throw error;
          return value === undefined ? [] : [[key, value]];
        });
      },
    };
    const way = hasMarks(caller) ? random.pick(['range', 'range', 'transaction', 'getMany'] as const) : 'range';
    return model.read(caller, async (notes) => {
      const rows = await ways[way]();
      notes.saw(way, rows, (state) => rowsOf(state, { prefix: '', reverse }));
      this.#activity.long_reads += Number(rows.length > 1000);
    });
  }

  async rest(): Promise<void> {
    await Promise.all(this.#followers.map((follower) => follower.rest()));
  }

  onRestored(isOutdated: boolean): void {
    if (isOutdated) for (const { model } of this.#spaces) model.log.forget();
  }

  async judge(caller: Caller): Promise<void> {
    const { cluster, broken } = this.#context;
    checkSpaces(cluster, broken);
    await Promise.all(this.#followers.map((follower) => follower.judge(caller)));
    for (const { model } of this.#spaces) {
      if (!(await this.#read(caller, model, AT_REST))) broken.add('it cannot be read at the end', model.name);
      await model.judge(caller);
    }
  }
}

function store(tx: Transaction, notes: Notes, name: string, value: string | undefined, expiry = {}): void {
  notes.writes.set(name, value);
  if (value === undefined) tx.delete(name);
  else tx.set(name, value, expiry);
}

function rowsOf(state: State, options: { prefix: string; reverse: boolean; limit?: number | undefined }): unknown[] {
  const rows = entriesOf(state, options.prefix);
  return (options.reverse ? rows.reverse() : rows).slice(0, options.limit);
}
