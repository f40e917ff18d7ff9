import { MemDbError } from '@memdb/client';
import type { CounterChange } from '../../checks/counter-life.js';
import { CounterLife } from '../../checks/counter-life.js';
import type { WorkloadContext } from '../../run/workload.js';
import { type BareClient, type BareReply, LEVEL } from '../bare-client.js';
import { Incidents } from '../collections/incidents.js';
import { BareConnections, replyOrLoss } from '../connections.js';
import { readScan } from '../read-scan.js';
import { ExactCounters } from './exact-counters.js';
import { Program } from './program.js';

const [COUNTERS, ADDS_MAX, TIMEOUT_MS] = [6, 30, 1000];
/** The long ones outlast every run, unless a wrong clock ends them. */
const TTLS_MS = [0, 0, 1, 2000, 200_000, 280_000];
const [LASTING_TTL_MS, LASTING_STEP_MS] = [280_000, 600];
const [SETTLE_MS, STEP_MS] = [25_000, 250];

/**
 * Counters that expire, are deleted and are used again, at all nodes and beside purges. Every quorum read and scan must fit
 * the counter's history. In the end a watcher's copy is right, and deleting all counters leaves no record in any index.
 */
export class EndingCounters extends Incidents {
  override readonly judgeMs: number = 3 * SETTLE_MS;
  readonly #program: Program;
  readonly #second: Program;
  readonly #exact: ExactCounters;
  readonly #connections: BareConnections;
  readonly #lives: CounterLife[] = [];
  readonly #inUse: CounterLife[] = [];
  readonly #watched: Map<string, string> = new Map();
  readonly #hasWatcher: boolean = this.random.chance(0.4);
  readonly #serialShare: number = this.random.pick([0, 0.1, 0.6]);
  #deletions = 0;
  #lasting: CounterLife | undefined;
  #nextLastingAtMs = 0;

  constructor(context: WorkloadContext) {
    super(context, 'ending', 1);
    this.#program = new Program(context, 'ending.client', false, context.options.tenancy.key);
    this.#second = new Program(context, 'ending.second', false, context.options.tenancy.key);
    this.#exact = new ExactCounters(context, this.random, (ms) => this.pause(ms), context.options.tenancy.prefix);
    this.#connections = new BareConnections(context.world, 'ending.bare', context.options.tenancy.key);
    if (this.#hasWatcher) void this.#watch();
  }

  get activity(): Record<string, number> {
    return { counters_deleted: this.#deletions };
  }

  async #watch(): Promise<void> {
    for await (const { kind, key, value } of this.#program.db.watch({ counters: true })) {
      if (kind === 'gap') this.#watched.clear();
      else if (kind === 'put') this.#watched.set(key, value);
      else if (kind === 'delete') this.#watched.delete(key);
    }
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    // Some counters are busy, and others rest long enough to be purged.
    const slot = Math.min(random.below(COUNTERS), random.below(COUNTERS));
    if ((this.#inUse[slot]?.adds.length ?? ADDS_MAX) >= ADDS_MAX - 1) this.#inUse[slot] = this.#newLife();
    const life = this.#inUse[slot];
    await Promise.all([
      random.chance(0.6) && this.#add(life),
      this.context.options.movesClocks && this.#addEverywhere(),
      random.chance(0.25) && this.#delete(life),
      random.chance(0.03) && this.#scan(),
      this.#read(random.pick(this.#lives)),
      this.#exact.call(random.pick([this.#program, this.#second]).db),
    ]);
    await this.#read(life);
  }

  /** A node that is cut off takes adds too. These last, and are never deleted, so any loss shows. */
  async #addEverywhere(): Promise<void> {
    const { world, cluster } = this.context;
    if (this.#lasting === undefined || this.#lasting.adds.length + cluster.names.length >= ADDS_MAX)
      this.#lasting = this.#newLife();
    if (world.nowMs < this.#nextLastingAtMs) return;
    this.#nextLastingAtMs = world.nowMs + LASTING_STEP_MS;
    const life = this.#lasting;
    const adds = cluster.names.map(async (name) => {
      const add = life.beginAdd(world.nowMs, LASTING_TTL_MS);
      const what = `add ${life.adds.length - 1} at one through ${name}`;
      const result = await this.#call(
        (connection, done) => connection.counterChange(life.name, LEVEL.one, add, done, TIMEOUT_MS),
        () => this.#program.db.counter(life.name, { ttlMs: add.ttlMs }).add(add.amount, { consistency: 'one' }),
        name,
      );
      this.#end(life, what, add, result);
    });
    await Promise.all(adds);
    await this.#read(life);
  }

  #newLife(): CounterLife {
    const { tenancy, movesClocks } = this.context.options;
    const life = new CounterLife(`${tenancy.prefix}ending-${this.#lives.length}`, movesClocks);
    this.#lives.push(life);
    return life;
  }

  /** Sends a request to any node, or through the library if there is no connection to that one. */
  #call(
    bare: (connection: BareClient, done: (reply: BareReply) => void) => void,
    library: () => Promise<unknown>,
    node: string = this.random.pick(this.context.cluster.names),
  ): Promise<unknown> {
    const { world } = this.context;
    const connection = this.#connections.to(node);
    if (connection === undefined || connection.pending > 8) return this.#program.count(library());
    const reply = new Promise((resolve, reject) =>
      bare(
        connection,
        replyOrLoss(world, connection, 2 * TIMEOUT_MS, (given) =>
          given === undefined || given.error
            ? reject(given?.error ?? new MemDbError('timeout', 'lost'))
            : resolve(given.number),
        ),
      ),
    );
    return this.#program.count(reply);
  }

  #end({ name }: CounterLife, what: string, change: CounterChange, result: unknown): void {
    this.#program.note(name, `${what} of ${name} from ${change.begunMs}: ${result}`);
    if (result instanceof MemDbError) change.isVoid = result.outcome === 'not-applied';
    else change.endedMs = this.context.world.nowMs;
  }

  async #add(life: CounterLife): Promise<void> {
    const { random } = this;
    const add = life.beginAdd(this.context.world.nowMs, random.pick(TTLS_MS));
    const consistency = random.chance(this.#serialShare) ? 'serial' : random.pick(['one', 'quorum', 'quorum'] as const);
    const what = `add ${life.adds.length - 1} at ${consistency} for ${add.ttlMs} ms`;
    const library = () =>
      this.#program.db.counter(life.name, { ttlMs: add.ttlMs || undefined }).add(add.amount, { consistency });
    const result = await (consistency === 'serial'
      ? this.#program.count(library())
      : this.#call(
          (connection, done) => connection.counterChange(life.name, LEVEL[consistency], add, done, TIMEOUT_MS),
          library,
        ));
    this.#end(life, what, add, result);
    if (consistency !== 'one') add.heldMs = Math.min(add.heldMs, add.endedMs);
  }

  async #delete(life: CounterLife): Promise<void> {
    const deletion = life.beginDeletion(this.context.world.nowMs);
    const result = await this.#call(
      (connection, done) => connection.counterChange(life.name, LEVEL.quorum, undefined, done, TIMEOUT_MS),
      () => this.#program.db.counter(life.name).delete(),
    );
    this.#end(life, 'deletion', deletion, result);
    if (!(result instanceof MemDbError)) this.#deletions++;
  }

  async #read(life: CounterLife): Promise<unknown> {
    const { world, broken } = this.context;
    const begunMs = world.nowMs;
    const value = await this.#call(
      (connection, done) => connection.counterGet(life.name, LEVEL.quorum, done, TIMEOUT_MS),
      () => this.#program.db.counter(life.name).get(),
    );
    this.#program.note(
      life.name,
      `read of ${life.name} from ${begunMs}: ${typeof value === 'bigint' ? value.toString(4) : value}`,
    );
    const problem = typeof value === 'bigint' ? life.problemOfRead(value, begunMs, world.nowMs) : undefined;
    if (problem !== undefined) broken.add(problem, life.name);
    return value;
  }

  async #scan(): Promise<void> {
    const { world, broken, journal } = this.context;
    const begunMs = world.nowMs;
    const names = await readScan(this.#program.db.counters(), world, journal);
    for (const life of this.#lives) {
      const problem = names && life.problemOfScan(names.includes(life.name), begunMs, world.nowMs);
      if (problem !== undefined) broken.add(problem, life.name);
    }
  }

  async judge(): Promise<void> {
    const { cluster, options } = this.context;
    await this.#until(async () => {
      const values = await Promise.all(this.#lives.map((life) => this.#read(life)));
      const isWatched = this.#hasWatcher && !options.movesClocks;
      const wrong = this.#lives.find(
        ({ name }, at) =>
          typeof values[at] !== 'bigint' || (isWatched && `${values[at]}` !== (this.#watched.get(name) ?? '0')),
      );
      return wrong && `${wrong.name} cannot be read, or the watcher has another value`;
    });
    await this.#scan();
    this.#exact.judge();
    const names = [...this.#lives.map(({ name }) => name), ...this.#exact.names];
    await Promise.all(names.map((name) => this.#program.db.counter(name).delete({ timeoutMs: SETTLE_MS })));
    await this.#until(async () => {
      const holder = cluster.members.find((name) => {
        const { entries = 0, registers = 0 } = cluster.node(name).store?.stats() ?? {};
        return entries + registers !== 0;
      });
      return holder && `${holder} keeps records of deleted counters`;
    });
    await Promise.all([this.#program.db.close(), this.#second.db.close()]);
  }

  async #until(problemOf: () => Promise<string | undefined>): Promise<void> {
    const { world, broken } = this.context;
    const endMs = world.nowMs + SETTLE_MS;
    for (let problem = await problemOf(); problem !== undefined; problem = await problemOf()) {
      if (world.nowMs > endMs) return broken.add(problem);
      await this.pause(STEP_MS);
    }
  }
}
