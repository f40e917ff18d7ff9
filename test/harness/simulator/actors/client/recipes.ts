import { type Client, keyOf, MemDbError, prefixOf } from '@memdb/client';
import type { BrokenPromises } from '../../checks/broken-promise.js';
import { CounterLife } from '../../checks/counter-life.js';
import { LimitLedger } from '../../checks/limit-ledger.js';
import type { WorkloadContext } from '../../run/workload.js';
import type { SimRandom } from '../../world/sim-random.js';
import type { SimPorts } from '../../world/sim-world.js';
import type { Program } from './program.js';

export const RECIPES_APPLICATION = { name: 'shop2', memory: 65_536, databases: 1 };
const [FILLERS, FILLER_BYTES] = [24, 4000];
const MAX = 3n;
const [WINDOW_MS, BEHIND_MS] = [400, 150];
const LOGIN_TTLS_MS = [2000, 60_000];
const [USERS, EVENTS_MAX, LATEST] = [3, 60, 2];
const EVENT_TTL_MS: number = 30 * 86_400_000;
const [QUOTAS, VISITS_MAX] = [2, 6];
const VISIT_TTLS_MS = [0, 1, 1, 1000, 1000, 2000];
/** The chance that a range is preceded by the loss of one node's trees. */
const DROP_SHARE = 0.1;
const AT_REST = { timeoutMs: 20_000 };

/** Whether `Recipes` writes this stored key, and checks it itself. */
export function isEventKey(key: string): boolean {
  return key.startsWith(`${RECIPES_APPLICATION.name}:${prefixOf('event')}`);
}

type Context = Pick<WorkloadContext, 'world' | 'cluster'> & {
  readonly broken: Pick<BrokenPromises, 'add'>;
  readonly options: { readonly movesClocks: boolean };
};
type Caller = Pick<Program, 'count' | 'note'>;

/** The guide's recipes in an application that is mostly at its limit: its events, sliding and fixed windows, a quota, and counted visitors. */
export class Recipes {
  readonly activity = { windows_filled: 0, seats_given_back: 0, latest_events_read: 0 };
  /** A client of the application. */
  db: Client;
  isFull = false;
  readonly #context: Context;
  readonly #random: SimRandom;
  readonly #ports: SimPorts;
  readonly #program: Caller;
  readonly #logins: LimitLedger[];
  readonly #admittedByWindow: Map<number, bigint> = new Map();
  /** By quota: the seats that were granted, and that nobody has begun to give back. */
  readonly #held: bigint[] = Array.from({ length: QUOTAS }, () => 0n);
  readonly #usedQuotas: Set<number> = new Set();
  /** The events that are acknowledged, and whose deletion has not begun. */
  readonly #events: Set<string> = new Set();
  #eventsBegun = 0;
  #fillsBegun = 0;
  readonly #visitors: CounterLife[] = [];

  /** `program` only counts and notes the calls of `db`. */
  constructor(context: Context, ports: SimPorts, program: Caller, db: Client) {
    this.#context = context;
    this.#random = context.world.random.fork('recipes');
    this.#ports = ports;
    this.#program = program;
    this.db = db;
    this.#logins = LOGIN_TTLS_MS.map((ms) => new LimitLedger(`logins:${ms}`, MAX, ms, context.options.movesClocks));
  }

  async stage(): Promise<void> {
    const random = this.#random;
    await Promise.all([
      ...Array.from({ length: random.pick([0, 0, 1, 5]) }, () => this.#enterWindow()),
      random.chance(0.1) && this.#logIn(random.pick(this.#logins)),
      random.chance(0.4) && this.#takeSeat(random.below(QUOTAS)),
      random.chance(0.15) && this.#giveSeatBack(random.below(QUOTAS)),
      random.chance(0.2) && this.#record(),
      random.chance(0.1) && this.#readLatest(),
      random.chance(0.15) && this.#visit(),
      random.chance(0.3) && this.#fill(random.below(FILLERS), random.chance(0.8)),
    ]);
  }

  async makeRoom(): Promise<void> {
    for (let filler = 0; filler < FILLERS / 2; filler++) await this.#fill(filler, false);
  }

  /** Writes until the application refuses. It needs a majority. */
  async fillToLimit(): Promise<void> {
    for (let count = 0; count < 2 * FILLERS; count++) if (await this.#fill(count % FILLERS, true)) return;
    this.#context.broken.add('the application does not get full', 'k0');
  }

  /** Keeps the application full, and now and then makes room for new counters. Returns whether it was refused. */
  async #fill(filler: number, isWrite: boolean): Promise<boolean> {
    // A value that two calls write would pass for one write that has taken effect twice.
    const value = `filler ${++this.#fillsBegun} `.padEnd(FILLER_BYTES, 'f');
    const call = isWrite ? this.db.set(`k${filler}`, value) : this.db.delete(`k${filler}`);
    const error = await call.catch((thrown: MemDbError) => thrown);
    this.isFull = isWrite && error?.code === 'memory-full';
    return this.isFull;
  }

  async #call<Result>(key: string, what: string, call: Promise<Result>): Promise<Result | MemDbError> {
    const result = await this.#program.count(call);
    this.#program.note(key, `${what} at ${key}: ${result instanceof MemDbError ? result : textOf(result)}`);
    return result;
  }

  async #logIn(ledger: LimitLedger): Promise<void> {
    const { world } = this.#context;
    const call = ledger.begin(1n, world.nowMs);
    const counter = this.db.counter(ledger.name, { ttlMs: ledger.ttlMs });
    const result = await this.#call(ledger.name, 'tryAdd', counter.tryAdd(1n, { max: MAX }));
    if (!(result instanceof MemDbError)) Object.assign(call, { result, endedAtMs: world.nowMs });
    else if (result.outcome === 'not-applied') call.result = 'void';
  }

  async #enterWindow(): Promise<void> {
    const window = Math.floor((this.#ports.clock.wallMs() - this.#random.pick([0, BEHIND_MS])) / WINDOW_MS);
    const counter = this.db.counter('window', { expiresAt: new Date((window + 1) * WINDOW_MS) });
    const result = await this.#call('window', `tryAdd in ${window}`, counter.tryAdd(1n, { max: MAX }));
    if (result instanceof MemDbError || !result.added) return;
    const admitted = (this.#admittedByWindow.get(window) ?? 0n) + 1n;
    this.#admittedByWindow.set(window, admitted);
    if (admitted === MAX) this.activity.windows_filled++;
    if (admitted > MAX && !this.#context.options.movesClocks)
      this.#context.broken.add(`the window ${window} has admitted ${admitted} of ${MAX}`, 'window');
  }

  async #takeSeat(quota: number): Promise<void> {
    const name = `seats-${quota}`;
    const result = await this.#call(name, 'tryAdd', this.db.counter(name).tryAdd(1n, { max: MAX }));
    if (result instanceof MemDbError || !result.added) return;
    this.#usedQuotas.add(quota);
    if (++this.#held[quota] > MAX) this.#context.broken.add(`${this.#held[quota]} of ${MAX} seats are held`, name);
  }

  async #giveSeatBack(quota: number): Promise<void> {
    if (this.#held[quota] === 0n) return;
    this.#held[quota]--;
    const [name, consistency] = [`seats-${quota}`, this.#random.pick(['one', 'one', 'quorum', 'serial'] as const)];
    const result = await this.#call(name, 'subtract', this.db.counter(name).subtract(1n, { consistency }));
    if (!(result instanceof MemDbError)) this.activity.seats_given_back++;
    else if (result.outcome === 'not-applied') this.#held[quota]++;
  }

  async #record(): Promise<void> {
    const [oldest] = this.#events;
    if (this.#events.size >= EVENTS_MAX && this.#events.delete(oldest))
      await this.#call(oldest, 'delete', this.db.delete(oldest));
    const key = keyOf('event', this.#random.below(USERS), new Date(this.#eventsBegun++));
    const result = await this.#call(key, 'set', this.db.set(key, key, { ttlMs: EVENT_TTL_MS }));
    if (!(result instanceof MemDbError)) this.#events.add(key);
  }

  async #readLatest(): Promise<void> {
    const { cluster, world, broken } = this.#context;
    const victim = this.#random.pick(cluster.members);
    if (this.#random.chance(DROP_SHARE) && world.isRunning(victim)) cluster.node(victim).store?.orderedNames.clear();
    const prefix = prefixOf('event', this.#random.below(USERS));
    const before = [...this.#events].filter((key) => key.startsWith(prefix));
    const page = await this.#call(prefix, 'range', this.db.range({ prefix, reverse: true, limit: LATEST }).nextPage());
    if (page instanceof MemDbError) {
      const hasLimit = cluster.members.some((name) => cluster.node(name).config.storage.memoryBytesMax !== 0);
      if (page.code === 'memory-full' && !hasLimit) broken.add(`its range fails: ${page.message}`, prefix);
      return;
    }
    const last = page?.rows.at(-1)?.key;
    if (page === undefined || last === undefined) return;
    this.activity.latest_events_read++;
    for (const key of before)
      if (key > last && this.#events.has(key) && !page.rows.some((row) => row.key === key && row.value === key))
        broken.add('the latest events lack it', key);
  }

  /** The counters of visitors shrink once they have expired. What never expires must stay. */
  async #visit(): Promise<void> {
    const { world, options } = this.#context;
    if ((this.#visitors.at(-1)?.adds.length ?? VISITS_MAX) >= VISITS_MAX)
      this.#visitors.push(new CounterLife(`visits-${this.#visitors.length}`, options.movesClocks));
    const life = this.#random.pick(this.#visitors.slice(-8).filter(({ adds }) => adds.length < VISITS_MAX));
    const add = life.beginAdd(world.nowMs, this.#random.pick(VISIT_TTLS_MS));
    const consistency = this.#random.pick(['one', 'one', 'quorum'] as const);
    const counter = this.db.counter(life.name, { ttlMs: add.ttlMs || undefined });
    const result = await this.#call(life.name, `add for ${add.ttlMs} ms`, counter.add(add.amount, { consistency }));
    if (result instanceof MemDbError) add.isVoid = result.outcome === 'not-applied';
    else add.endedMs = world.nowMs;
    if (consistency === 'quorum') add.heldMs = add.endedMs;
    else {
      // A read that counts the add shows that a majority has it.
      const begunMs = world.nowMs;
      const value = await this.#call(life.name, 'get', counter.get());
      const problem = typeof value === 'bigint' ? life.problemOfRead(value, begunMs, world.nowMs) : undefined;
      if (problem !== undefined) this.#context.broken.add(problem, life.name);
    }
  }

  /** A restore leaves out a counter at 0, so such a quota is new to its application again. */
  async onRestored(): Promise<void> {
    for (const quota of this.#usedQuotas)
      if ((await this.db.counter(`seats-${quota}`).get(AT_REST)) === 0n && this.#held[quota] === 0n)
        this.#usedQuotas.delete(quota);
  }

  /** At rest, a range has all events, and exactly what a quota's value leaves is free. `consistency` reaches every node that runs. */
  async judge(consistency: 'all' | 'quorum'): Promise<void> {
    const { world, broken } = this.#context;
    for (const ledger of this.#logins) for (const problem of ledger.problems()) broken.add(problem, ledger.name);
    const missing = new Set(this.#events);
    for await (const { key } of this.db.range({ ...AT_REST, prefix: prefixOf('event') })) missing.delete(key);
    for (const key of missing) broken.add('a range at rest lacks it', key);
    const quotas = [...this.#usedQuotas].map(async (quota) => {
      const counter = this.db.counter(`seats-${quota}`);
      const used = await counter.get({ ...AT_REST, consistency });
      const { remaining } = await counter.tryAdd(MAX + 1n, { ...AT_REST, max: MAX });
      if (used < this.#held[quota] || remaining !== MAX - used)
        broken.add(`${used} seats are used, ${this.#held[quota]} held, and ${remaining} free`, `seats-${quota}`);
    });
    const visitors = this.#visitors.map(async (life) => {
      const begunMs = world.nowMs;
      const problem = life.problemOfRead(await this.db.counter(life.name).get(AT_REST), begunMs, world.nowMs);
      if (problem !== undefined) broken.add(problem, life.name);
    });
    await Promise.all([...quotas, ...visitors]);
  }
}

function textOf(result: unknown): string {
  return `${JSON.stringify(result, (_, value) => (typeof value === 'bigint' ? `${value}` : value))}`;
}
