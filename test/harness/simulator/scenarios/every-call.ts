import type { Client } from '@memdb/client';
import { Applications } from '../../../../src/provisioning/applications.js';
import { applicationClient, operatorOptions } from '../actors/client/application-access.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { RedisRun } from './redis-run.js';

const HALF_FAILURES = [
  'cut-off',
  'apart',
  'cannot-dial',
  'cannot-be-dialled',
  'lossy',
  'slow-disk',
  'hung-disk',
] as const;
type Kind = (typeof HALF_FAILURES)[number];

const [DETECTED_MS, SLOW_SYNC_MS, CALM_MS] = [8000, 300, 8000];
/** A call that a node with lost packets or slow syncs coordinates is as slow as that node. */
const [CALL_MS_MAX, SLOW_CALL_MS_MAX] = [400, 5000];
/** For each call, so that each node is the first replica of some. */
const KEYS = 6;

async function drain(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

async function watchPut(store: Pick<Client, 'watch' | 'set'>, key: string): Promise<void> {
  const watch = store.watch({ from: 'now', prefix: key });
  await watch.next();
  await store.set(key, 'v');
  for await (const { kind } of watch) if (kind === 'put') return;
}

const ONE = { consistency: 'one' } as const;
const SERIAL = { consistency: 'serial' } as const;

/** Every call of the client below `all`, on a key of its own. */
const CALLS: Readonly<Record<string, (db: Client, key: string) => Promise<unknown>>> = {
  set: (db, key) => db.set(key, 'v'),
  'set at one': (db, key) => db.set(key, 'v', { consistency: 'one' }),
  'serial set': (db, key) => db.set(key, 'v', SERIAL),
  get: (db, key) => db.set(key, 'v').then(() => db.get(key)),
  'get at one': (db, key) => db.set(key, 'v').then(() => db.get(key, { consistency: 'one' })),
  'serial get': (db, key) => db.cas(key, undefined, 'v').then(() => db.get(key, SERIAL)),
  getVersion: (db, key) => db.set(key, 'v').then(() => db.getVersion(key)),
  contains: (db, key) => db.contains(key),
  quorumGet: (db, key) => db.set(key, 'v').then(() => db.quorumGet(key)),
  delete: (db, key) => db.delete(key),
  cas: (db, key) => db.cas(key, undefined, 'v'),
  change: (db, key) => db.change(key, { then: { add: 1 } }),
  setMany: async (db, key) => {
    await db.setMany([1, 2, 3].map((at) => [`${key}${at}`, 'v']));
    await db.getMany([1, 2, 3].map((at) => `${key}${at}`));
  },
  keys: (db, key) => drain(db.keys({ prefix: key })),
  entries: (db, key) => db.set(key, 'v').then(() => drain(db.entries({ prefix: key }))),
  watch: watchPut,
  add: (db, key) => db.counter(key).add(1n),
  'add at one': (db, key) => db.counter(key, { ttlMs: 60_000 }).add(1n, ONE),
  tryAdd: (db, key) => db.counter(key, { ttlMs: 60_000 }).tryAdd(1n, { max: 5n }),
  "a counter's get": async (db, key) => {
    await Promise.all([ONE, SERIAL].map((options) => db.counter(key).add(1n, options)));
    await Promise.all([db.counter(key).get(), db.counter(key).parts()]);
  },
  "a counter's delete": async (db, key) => {
    await Promise.all([ONE, SERIAL].map((options) => db.counter(key).add(1n, options)));
    await db.counter(key).delete();
  },
  "a counter's delete, without plain adds": async (db, key) => {
    await db.counter(key).add(1n);
    await db.counter(key).delete();
  },
  counters: (db, key) => drain(db.counters({ prefix: key })),
  collection: (db, key) =>
    db
      .list(key)
      .pushLast(['a', 'b'])
      .then(() => db.list(key).popFirst()),
  lock: async (db, key) => (await db.lock(key, { timeoutMs: 5000 })).release(),
  tryLock: async (db, key) => (await db.tryLock(key))?.release(),
  election: async (db, key) => {
    const election = db.election(key);
    await election.campaign('me', { timeoutMs: 5000 });
    await election.leader();
    await election.resign();
  },
  'atomic set': (db, key) => db.atomic(key.length % 3).set(key, 'v'),
  'atomic get': (db, key) => db.atomic(key.length % 3).get(key),
  'atomic keys': (db, key) => drain(db.atomic(key.length % 3).keys({ prefix: key })),
  'atomic watch': (db, key) => watchPut(db.atomic(key.length % 3), key),
  transaction: (db, key) => db.atomic(key.length % 3).transaction(async (tx) => tx.set(key, `${await tx.get(key)}`)),
};

/** One node of three half fails. Once that is detected, every call of an application's client must succeed in its usual time. */
export function simulateEveryCall(options: SimulateOptions, kinds?: readonly Kind[]): Promise<RunReport> {
  return new Run(options.seed, kinds).play(options, 'every-call', kinds?.length ?? 2);
}

class Run extends RedisRun {
  readonly #kinds: readonly Kind[] | undefined;
  #db: Client | undefined;

  constructor(seed: number, kinds: readonly Kind[] | undefined) {
    super(seed, 'every-call', () => ({ nodes: 3 }));
    this.#kinds = kinds;
  }

  protected async prepare(): Promise<void> {
    const { cluster, ports } = this;
    const operator = new Applications(operatorOptions(cluster, ports, 10_000));
    this.#db = applicationClient(cluster, ports, await this.settle(operator.create('shop', { memory: '8MiB' })));
  }

  protected async incident(count: number): Promise<void> {
    const { random, world, cluster } = this;
    const kind = this.#kinds?.[count] ?? random.pick(HALF_FAILURES);
    const sick = random.pick(cluster.names);
    const usual = { ...world.disk(sick).behaviour };
    this.#cause(kind, sick);
    // A disk that nothing writes to does not show that it hangs.
    const early = this.#callAll(`${count}-early`, 0);
    await this.pass(DETECTED_MS);
    const ends = await this.settle(
      this.#callAll(`${count}`, kind === 'lossy' || kind === 'slow-disk' ? SLOW_CALL_MS_MAX : CALL_MS_MAX),
    );
    // One packet may be lost again and again, so with losses most calls of each kind must be in time.
    for (const [call, wrong] of ends)
      if (kind !== 'lossy' || 2 * wrong.length > KEYS) this.fail(`${kind} at ${sick}: ${call}: ${wrong[0]}`);
    world.heal();
    Object.assign(world.disk(sick).behaviour, usual);
    await this.pass(CALM_MS);
    await this.settle(early);
  }

  /** What went wrong, by call. */
  async #callAll(tag: string, msMax: number): Promise<Map<string, unknown[]>> {
    const { world } = this;
    const ends = new Map<string, unknown[]>();
    const calls = Object.entries(CALLS).flatMap(([name, call], number) =>
      Array.from({ length: KEYS }, async (_, at) => {
        const beganAtMs = world.nowMs;
        const late = new Promise((resolve) => world.at(beganAtMs + 10_000, () => resolve('it does not end')));
        const done = call(this.#db as Client, `${tag}:${number}:${'k'.repeat(at + 1)}:`).then(
          () => (world.nowMs - beganAtMs > msMax ? `it takes ${Math.round(world.nowMs - beganAtMs)} ms` : undefined),
          ({ message }) => message,
        );
        const end = await Promise.race([done, late]);
        if (end !== undefined) ends.set(name, [...(ends.get(name) ?? []), end]);
      }),
    );
    await Promise.all(calls);
    return ends;
  }

  #cause(kind: Kind, sick: string): void {
    const { world, random } = this;
    const { network } = world;
    const sound = this.cluster.names.filter((name) => name !== sick);
    const { behaviour } = world.disk(sick);
    this.begin(kind, sick);
    if (kind === 'apart') world.cut(sick, random.pick(sound));
    if (kind === 'slow-disk') behaviour.syncMsMin = behaviour.syncMsMax = SLOW_SYNC_MS;
    behaviour.isHung = kind === 'hung-disk';
    for (const name of sound) {
      if (kind === 'cut-off') world.cut(sick, name);
      if (kind === 'cannot-dial') network.dials(sick, name).cut();
      if (kind === 'cannot-be-dialled') network.dials(name, sick).cut();
      if (kind === 'lossy') for (const link of [network.link(sick, name), network.link(name, sick)]) link.lose(0.2);
    }
  }
}
