import {
  type Client,
  type Database,
  type Keyspace,
  type ManyResult,
  MemDbError,
  queue,
  type Space,
  table,
} from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import type { SimRandom } from '../world/sim-random.js';

/** A call, what it returns if it keeps its order, and the state after it. */
export interface Step<State> {
  readonly name: string;
  readonly result: Promise<unknown>;
  readonly apply: (state: State) => readonly [result: unknown, state: State];
  readonly isWrite: boolean;
}

/** The calls on one key, beside what they would do to a variable. */
export interface Variable<State = unknown> {
  readonly name: string;
  readonly initial: State;
  /** Makes a call. `likely` is the state if all earlier calls succeed. */
  call(random: SimRandom, next: string, likely: State): Step<State>;
}

const read = <State>(name: string, result: Promise<unknown>, of: (state: State) => unknown): Step<State> => ({
  name,
  result,
  apply: (state) => [of(state), state],
  isWrite: false,
});
const write = <State>(name: string, result: Promise<unknown>, apply: Step<State>['apply']): Step<State> => ({
  name,
  result,
  apply,
  isWrite: true,
});

async function lastOf(results: Promise<ManyResult<unknown>[]>): Promise<unknown> {
  const { value, error } = (await resultsOf(results)).at(-1) ?? {};
  if (error instanceof MemDbError) throw error;
  return value;
}

export const STRING_CALLS = [
  'get',
  'get',
  'getMany',
  'getVersion',
  'contains',
  'set',
  'set',
  'expiring set',
  'setMany',
  'delete',
  'deleteMany',
  'cas',
] as const;
/** Those that mean more in the main store than in an atomic database. */
export const REPLICA_CALLS = ['quorumGet', 'serial set', 'serial delete', 'change'] as const;
/** Those that mostly fail, and return what they have found. */
export const FAILING_CALLS = ['compareAndSet', 'refused change', 'typed setIfAbsent'] as const;
type StringCall = 'typed set' | 'drop' | (typeof STRING_CALLS | typeof REPLICA_CALLS | typeof FAILING_CALLS)[number];
type Text = string | undefined;

const HOUR_MS = 3_600_000;
const ASYNC_SCHEMA = {
  '~standard': { validate: async (value: unknown) => ({ value }) },
} as const;

export function stringVariable(db: Client | Keyspace, key: string, calls: readonly StringCall[]): Variable<Text> {
  const serial = { consistency: 'serial' } as const;
  const call = (random: SimRandom, next: string, likely: Text): Step<Text> => {
    const name = random.pick(calls);
    const put = (result: Promise<unknown>, value: Text) => write<Text>(name, result, () => [undefined, value]);
    switch (name) {
      case 'get':
        return read(name, db.get(key), (value) => value);
      case 'getMany':
        return read(name, lastOf(db.getMany([`${key}:beside`, key])), (value) => value);
      case 'quorumGet':
        return read(
          name,
          (db as Database).quorumGet(key).then(({ value }) => value),
          (value) => value,
        );
      case 'getVersion':
        return read(
          name,
          db.getVersion(key).then(({ value }) => value),
          (value) => value,
        );
      case 'contains':
        return read(name, db.contains(key), (value) => value !== undefined);
      case 'set':
        return random.chance(0.2) ? put(db.set(key, 'wanted'), 'wanted') : put(db.set(key, next), next);
      case 'expiring set':
        return put(db.set(key, next, { ttlMs: HOUR_MS }), next);
      case 'typed setIfAbsent':
        return write(name, db.json(ASYNC_SCHEMA).setIfAbsent(key, next), (value) => [
          value === undefined,
          value ?? JSON.stringify(next),
        ]);
      case 'typed set':
        return put(db.json(ASYNC_SCHEMA).set(key, next), JSON.stringify(next));
      case 'serial set':
        return put(db.set(key, next, serial), next);
      case 'setMany':
        return put(
          lastOf(
            db.setMany([
              [`${key}:beside`, next],
              [key, next],
            ]),
          ),
          next,
        );
      case 'delete':
        return put(db.delete(key), undefined);
      case 'deleteMany':
        return put(lastOf(db.deleteMany([`${key}:beside`, key])), undefined);
      case 'serial delete':
        return put(db.delete(key, serial), undefined);
      case 'cas':
        return write(name, db.cas(key, likely, next), (value) => (value === likely ? [true, next] : [false, value]));
      case 'compareAndSet': {
        // A later call may write this value.
        const expected = random.pick([likely, 'wanted', 'wanted']);
        const result = db.compareAndSet(key, { expected, next }).then((one) => one.applied || one.actual);
        return write(name, result, (value) => (value === expected ? [true, next] : [value, value]));
      }
      case 'refused change': {
        const result = db.change(key, { if: 'absent', then: { set: next } }).then(({ before }) => before);
        return write(name, result, (value) => [value, value ?? next]);
      }
      case 'drop':
        return put(
          (db as Space).drop().then(() => {}),
          undefined,
        );
      case 'change':
        return write(
          name,
          db.change(key, { then: { set: next } }).then(({ before }) => before),
          (value) => [value, next],
        );
    }
  };
  return { name: key, initial: undefined, call };
}

export function listVariable(db: Client | Keyspace, key: string): Variable<readonly string[]> {
  const list = db.list(key);
  const call = (random: SimRandom, next: string): Step<readonly string[]> => {
    const name = random.pick(['push', 'push', 'shift', 'size'] as const);
    if (name === 'size') return read(name, list.size(), (items) => items.length);
    if (name === 'shift') return write(name, list.popFirst(), (items) => [items[0], items.slice(1)]);
    return write(name, list.pushLast([next]), (items) => [items.length + 1, [...items, next]]);
  };
  return { name: key, initial: [], call };
}

/** A hash with one field. */
export function hashVariable(db: Client | Keyspace, key: string): Variable<Text> {
  const hash = db.hash(key);
  const call = (random: SimRandom, next: string): Step<Text> => {
    const name = random.pick(['get', 'set', 'setIfAbsent', 'delete', 'clear', 'expire'] as const);
    switch (name) {
      case 'get':
        return read(name, hash.get('field'), (value) => value);
      case 'set':
        return write(name, hash.set('field', next), (value) => [value === undefined, next]);
      case 'setIfAbsent':
        return write(name, hash.setIfAbsent('field', next), (value) => [value === undefined, value ?? next]);
      case 'delete':
        return write(name, hash.delete(['field']), (value) => [Number(value !== undefined), undefined]);
      case 'clear':
        return write(name, hash.clear(), (value) => [value !== undefined, undefined]);
      case 'expire':
        return write(name, hash.expire({ ttlMs: HOUR_MS }), (value) => [value !== undefined, value]);
    }
  };
  return { name: key, initial: undefined, call };
}

/** The score of the only member of a sorted set; 0 while it is absent. */
export function scoreVariable(db: Client | Keyspace, key: string): Variable<number> {
  const scores = db.sortedSet(key);
  const call = (random: SimRandom): Step<number> => {
    const name = random.pick(['score', 'increment', 'increment', 'popMin'] as const);
    if (name === 'score') return read(name, scores.score('member'), (score) => score || undefined);
    if (name === 'increment') return write(name, scores.increment('member', 1), (score) => [score + 1, score + 1]);
    const popped = scores.popMin().then((one) => one?.score);
    return write(name, popped, (score) => [score || undefined, 0]);
  };
  return { name: key, initial: 0, call };
}

type Row = { readonly text: string };
const ROWS = table<Row, Row, { text: { unique: ['text'] } }>('row', undefined, { text: { unique: ['text'] } });
const JOBS = queue('jobs');

/** The only row of a table with a unique index. */
export function rowVariable(space: Space, id: string): Variable<Text> {
  const rows = space.table(ROWS);
  const call = (random: SimRandom, next: string): Step<Text> => {
    const name = random.pick(['get', 'set', 'setIfAbsent', 'delete'] as const);
    if (name === 'set') return write<Text>(name, rows.set(id, { text: next }), () => [undefined, next]);
    if (name === 'delete') return write<Text>(name, rows.delete(id), () => [undefined, undefined]);
    if (name === 'setIfAbsent')
      return write(name, rows.setIfAbsent(id, { text: next }), (text) => [text === undefined, text ?? next]);
    const found = rows.get(id).then((row) => row?.text);
    return read(name, found, (text) => text);
  };
  return { name: id, initial: undefined, call };
}

/** The number of waiting jobs with one key. */
export function jobsVariable(space: Space, key: string): Variable<number> {
  const call = (random: SimRandom, next: string): Step<number> => {
    const name = random.pick(['append', 'append', 'skip', 'cancel'] as const);
    if (name === 'cancel') return write(name, space.cancel(JOBS, key), (waiting) => [waiting, 0]);
    const isStored = space.enqueue(JOBS, next, { key, ifWaiting: name }).then((id) => id !== undefined);
    return write(name, isStored, (waiting) =>
      name === 'skip' && waiting > 0 ? [false, waiting] : [true, waiting + 1],
    );
  };
  return { name: key, initial: 0, call };
}

/** In format 9 adds have no order among themselves, so their results are not compared. */
export function counterVariable(db: Client, name: string, areAddsOrdered: boolean): Variable<bigint> {
  const counter = db.counter(name, { consistency: 'serial' });
  const call = (random: SimRandom): Step<bigint> => {
    const kind = random.pick(['add', 'add', areAddsOrdered ? 'tryAdd' : 'add', 'get', 'get', 'delete'] as const);
    if (kind === 'get') return read(kind, counter.get(), (sum) => sum);
    if (kind === 'delete') return write(kind, counter.delete(), () => [undefined, 0n]);
    if (kind === 'add') {
      const result = counter.add(1n).then((sum) => areAddsOrdered && sum);
      return write(kind, result, (sum) => [areAddsOrdered && sum + 1n, sum + 1n]);
    }
    const [amount, max] = [random.pick([1n, 20n]), 20n];
    const result = counter.tryAdd(amount, { max }).then(({ added, remaining }) => `${added} ${remaining}`);
    return write(kind, result, (sum) => {
      const after = sum + amount <= max ? sum + amount : sum;
      return [`${after !== sum} ${after < max ? max - after : 0n}`, after];
    });
  };
  return { name, initial: 0n, call };
}
