import type { Client } from '@memdb/client';
import { rootKeyOf } from '../../../../src/model/root-keys.js';
import type { ReplicationComponents } from '../../../../src/server/replication-components.js';
import { libraryClient } from '../actors/connections.js';
import { SteadyClient } from '../actors/steady-client.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimZones } from '../world/sim-zones.js';
import { ATOMIC, RedisRun } from './redis-run.js';

const [SPREAD_MS, STEADY_MS, STEP_MS] = [60_000, 7000, 250];
const PAUSE_MS_MAX = 2000;
const NOT_YET_BUSY_MS = 2000;
/** A node freezes this often, and this far apart. It may get databases back only between the first few times. */
const [RELAPSES, RELAPSE_MS, RETURNS_MAX] = [5, 18_000, 3];

/**
 * Busy atomic databases begin at one node, and nodes stop, die, freeze and return. Each time the databases must spread evenly within a
 * minute, with one move each and without an error, and then stay. Over long links they stay with the zone that writes them.
 */
export function simulateSpreading(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'spreading', 2);
}

class Run extends RedisRun {
  #databases: number[] = [];
  readonly #writers: Map<number, SteadyClient[]> = new Map();
  #clients: SteadyClient[] = [];
  #proposers: string[] = [];

  constructor(seed: number) {
    super(seed, 'spreading', (random, world) => {
      if (random.chance(0.15)) world.network.divideInto(new SimZones([20, 20, 20]));
      const nodes = world.network.zones === undefined ? random.pick([3, 3, 3, 5]) : 3;
      return { nodes, replicationFactor: random.pick([3, 3, 5]) };
    });
  }

  get #hasZones(): boolean {
    return this.world.network.zones !== undefined;
  }

  protected async prepare(): Promise<void> {
    const { random, world, cluster } = this;
    this.#databases = Array.from({ length: random.pick([4, 7, 9]) }, (_, at) => ATOMIC + at);
    const steady = (host: string, database: number, pauseMs: number, words: string[]): SteadyClient =>
      new SteadyClient(world, this.ports, { host, database, pauseMs }, () => [words]);
    await this.pass(1500);
    for (const database of this.#databases) {
      await this.call('n1', database, ['SET', 'count', '0']);
      // In the first database a round is nearly always in flight. The last one is only read.
      const pauseMs = database === ATOMIC ? 20 : 400;
      const hosts = this.#hasZones ? ['n1'] : [random.pick(cluster.names), random.pick(cluster.names)];
      const isWritten = database !== this.#databases.at(-1);
      const writers = isWritten ? hosts.map((host) => steady(host, database, pauseMs, ['INCR', 'count'])) : [];
      const readers = [hosts[0], 'n2', 'n3'].map((host) => steady(host, database, 900, ['GET', 'count']));
      this.#writers.set(database, writers);
      this.#clients.push(...writers, ...readers);
    }
    this.#proposers = this.#databases.map((database) => this.proposerOf(database));
    const fromMs = world.nowMs;
    if (!this.#hasZones) await this.#judgeEarlyMoves();
    await this.#judgeSpreading('at first', fromMs, undefined);
    if (!this.#hasZones) void this.#writeThroughLibrary(libraryClient(cluster, world.createPorts('library', true), {}));
  }

  /** Before a database is busy, it may move only to its first replica, where nodes without a copy send its commands. */
  async #judgeEarlyMoves(): Promise<void> {
    const { sets, hashSeed } = this.cluster.node('n1').replication as ReplicationComponents;
    const moves = await this.#watch(NOT_YET_BUSY_MS);
    const isAtFirstReplica = (database: number): boolean =>
      this.proposerOf(database) ===
      this.cluster.nameOf(sets.preferenceListOfHash(rootKeyOf(database, hashSeed).hash)[0]);
    if (new Set(moves).size !== moves.length || !moves.every(isAtFirstReplica))
      this.fail(`the databases ${moves} moved before they were busy`);
  }

  /** MemDB's own client sends to the first replica. */
  async #writeThroughLibrary(client: Client): Promise<void> {
    for (;;) {
      const database = this.random.pick(this.#databases.slice(0, -1));
      await client
        .database(database)
        .set('library', 'v')
        .catch(() => {});
      await new Promise<void>((go) => this.world.at(this.world.nowMs + 300, go));
    }
  }

  protected async incident(count: number): Promise<void> {
    const { random, world, cluster } = this;
    const kind = this.#hasZones ? 'zones' : random.pick(['stop', 'stop', 'kill', count === 1 ? 'relapses' : 'stop']);
    const victim = random.pick(this.#proposers);
    const fromMs = world.nowMs;
    this.begin(kind, victim);
    if (kind === 'relapses') await this.#relapse(victim);
    else if (kind !== 'zones') {
      if (kind === 'kill') cluster.crash(victim);
      else await this.#stop(victim);
      if (kind === 'kill') await this.#watch(1500);
      await this.#judgeSpreading(`after a ${kind} of ${victim}`, fromMs, victim);
      const startedMs = world.nowMs;
      cluster.start([victim]);
      await this.#watch(500);
      await this.#judgeSpreading(`after the return of ${victim}`, startedMs, victim);
    }
    if (count === 1) await this.#judgeCounts();
  }

  async #stop(name: string): Promise<void> {
    const error = await this.settle(new Promise((done) => this.cluster.node(name).drain(done)));
    if (error !== undefined) throw error;
    this.cluster.stop(name);
    const moves = await this.#watch(STEP_MS);
    this.note(`${moves.length} databases have left`);
    // With more nodes than replicas, a move of another database may be needed too.
    if (this.cluster.replicationFactor === this.cluster.names.length && this.#uneven !== undefined)
      this.fail(`${name} has stopped, and ${this.#uneven}`);
  }

  async #relapse(name: string): Promise<void> {
    let returns = 0;
    for (let left = RELAPSES; left > 0; left--) {
      this.world.pause(name);
      await this.#watch(2500);
      this.world.resume(name);
      await this.#watch(RELAPSE_MS - 2500);
      if (this.#proposers.includes(name)) returns++;
    }
    if (returns > RETURNS_MAX) this.fail(`${name} froze ${RELAPSES} times, and got databases back ${returns} times`);
  }

  /** Lets time pass, and returns a database for each change of its proposer. */
  async #watch(ms: number): Promise<number[]> {
    const moves: number[] = [];
    for (let leftMs = ms; leftMs > 0; leftMs -= STEP_MS) {
      await this.pass(STEP_MS);
      const before = this.#proposers;
      this.#proposers = this.#databases.map((database) => this.proposerOf(database));
      const moved = this.#databases.filter((_, at) => before[at] !== this.#proposers[at]);
      if (moved.length !== 0) this.note(`proposers: ${this.#proposers}`);
      moves.push(...moved);
    }
    return moves;
  }

  /** Names a database whose proposer has two more than another of its replicas. */
  get #uneven(): string | undefined {
    const { cluster, world } = this;
    const running = cluster.names.filter((name) => world.isRunning(name));
    const { sets, hashSeed } = cluster.node(running[0]).replication as ReplicationComponents;
    if (this.#proposers.some((name) => !running.includes(name))) return `a dead node is among ${this.#proposers}`;
    const proposers = this.#databases.map((database, at) => {
      const replicas = [...sets.preferenceListOfHash(rootKeyOf(database, hashSeed).hash)]
        .map((member) => cluster.nameOf(member) as string)
        .filter((name) => running.includes(name));
      return { database, replicas, name: this.#proposers[at] };
    });
    const countOf = (name: string): number => proposers.filter((one) => one.name === name).length;
    const misplaced = proposers.find(({ name, replicas }) => replicas.some((one) => countOf(one) + 1 < countOf(name)));
    return misplaced && `database ${misplaced.database} is misplaced among ${this.#proposers}`;
  }

  async #judgeSpreading(when: string, fromMs: number, victim: string | undefined): Promise<void> {
    const { world, cluster } = this;
    const moves: number[] = [];
    const [replays, handOvers] = [this.countReplays(), this.countSince('database_hand_overs_total')];
    if (this.#hasZones) await this.#watch(12_000);
    else
      while (this.#uneven !== undefined && world.nowMs < fromMs + SPREAD_MS) moves.push(...(await this.#watch(1000)));
    this.note(`${when}: ${moves.length} moves, ${replays()} replays, ${Math.round(world.nowMs - fromMs)} ms`);
    if (this.#hasZones) {
      if (handOvers() !== 0 || this.#proposers.slice(0, -1).some((name) => name !== 'n1'))
        this.fail(`n1 writes all; ${this.#proposers} propose, after ${handOvers()} hand-overs`);
    } else if (this.#uneven !== undefined) this.fail(`${when}: ${this.#uneven}`);
    const later = await this.#watch(STEADY_MS);
    // The first replica may take a database from a node that has no other.
    const hasSpareNodes = this.#databases.length < cluster.names.length + 1;
    if (!hasSpareNodes && (later.length !== 0 || new Set(moves).size !== moves.length))
      this.fail(`${when}: the databases ${moves} moved, and then ${later}`);
    if (!hasSpareNodes && handOvers() > moves.length) this.fail(`${when}: ${handOvers()} hand-overs for ${moves}`);
    for (const client of this.#clients.filter(({ host }) => host !== victim)) {
      const [pauseMs, error] = [client.longestPauseMs(fromMs, world.nowMs), client.firstErrorSince(fromMs)];
      if (pauseMs > PAUSE_MS_MAX || error !== undefined)
        this.fail(`${when}: ${client.name} paused for ${Math.round(pauseMs)} ms, and got ${error}`);
    }
  }

  /** Each INCR that was answered has counted once. */
  async #judgeCounts(): Promise<void> {
    await this.settle(Promise.all(this.#clients.map((client) => client.stop())));
    for (const [database, writers] of this.#writers) {
      const answers = writers.flatMap((writer) => writer.answers);
      const answered = answers.filter(({ error }) => error === undefined).length;
      const count = Number((await this.call('n1', database, ['GET', 'count']))?.split('\r\n')[1]);
      if (!(count >= answered && count <= answers.length))
        this.fail(`database ${database} counts ${count}, and ${answered} of ${answers.length} INCRs were answered`);
    }
  }
}
