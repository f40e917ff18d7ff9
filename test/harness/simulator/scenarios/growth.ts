import type { Words } from '../../../redis/support/raw-redis.js';
import { clientDoors, type Door } from '../../growth/callers.js';
import { libraryClient } from '../actors/connections.js';
import { SteadyClient } from '../actors/steady-client.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { ATOMIC, RedisRun } from './redis-run.js';

/** A call that was under way at a killed node fails within this time. */
const KILL_MS = 100;
const PAUSE_MS = 25;
/** The Redis clients are connected to these nodes, which stay. */
const ENTRIES = ['n2', 'n3'];

/**
 * Nodes join and then leave, so that copysets split and merge, and sometimes a node is killed meanwhile. No call of our
 * client and no Redis command may fail, except at the moment of a kill.
 */
export function simulateGrowth(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'growth', 2);
}

class Run extends RedisRun {
  #clients: SteadyClient[] = [];
  readonly #killsMs: number[] = [];
  #hasGrown = false;

  constructor(seed: number) {
    super(seed, 'growth', (random) => {
      const [initialMembers, nodes] = random.pick([
        [3, 4],
        [3, 6],
        [5, 6],
        [5, 7],
        [6, 7],
        [8, 9],
        [3, 12],
      ]);
      return { initialMembers, nodes };
    });
  }

  protected async prepare(): Promise<void> {
    const { random, world, cluster, ports } = this;
    const loads: readonly (readonly [number, () => Words])[] = [
      [0, () => ['SET', `plain${random.below(40)}`, 'v']],
      [0, () => ['GET', `${random.pick(['plain', 'number'])}${random.below(40)}`]],
      [0, () => ['INCR', `number${random.below(40)}`]],
      [0, () => ['HINCRBY', `hash${random.below(40)}`, 'n', '1']],
      [ATOMIC, () => [random.pick(['INCR', 'GET']), 'count']],
    ];
    this.#clients = ENTRIES.flatMap((host) =>
      loads.map(
        ([database, words]) => new SteadyClient(world, ports, { host, database, pauseMs: PAUSE_MS }, () => [words()]),
      ),
    );
    for (const name of cluster.names) world.disk(name).behaviour.syncMsMax = random.pick([1, 10, 60]);
    for (const door of clientDoors(libraryClient(cluster, ports, {}))) this.#keepCalling(door);
    await this.pass(1000);
  }

  protected async incident(): Promise<void> {
    const { random, world, cluster } = this;
    const fromMs = world.nowMs;
    const staying = this.#hasGrown ? this.#shrink() : this.#grow();
    const isPending = (): boolean => cluster.topology?.pending !== undefined;
    await this.demand('the reconfiguration has begun', isPending);
    if (random.chance(0.5)) {
      await this.pass(random.pick([1, random.between(1, 2000)]));
      const victim = random.pick(staying.filter((name) => !ENTRIES.includes(name)));
      this.begin('kill', victim);
      this.#killsMs.push(world.nowMs);
      cluster.crash(victim, { powerLoss: false });
      await this.pass(random.between(200, 3000));
      cluster.start([victim]);
    }
    const isReady = (name: string): boolean => cluster.node(name).notReadyReason() === undefined;
    await this.demand(
      'the reconfiguration has ended',
      () => !isPending() && cluster.topology?.nodes.length === staying.length && staying.every(isReady),
    );
    await this.pass(2000);
    for (const client of this.#clients)
      for (const { atMs, error } of client.since(fromMs))
        if (error !== undefined) this.#onFailed(atMs, `${client.name}: ${error}`);
    for (const text of cluster.fatalTexts()) this.fail(text);
  }

  #grow(): readonly string[] {
    const { cluster, world } = this;
    const joiners = cluster.names.filter((name) => !world.isRunning(name));
    this.begin('join', `${joiners}`);
    cluster.start(joiners);
    this.#hasGrown = true;
    return cluster.names;
  }

  #shrink(): readonly string[] {
    const { cluster, random } = this;
    const others = cluster.names.filter((name) => !ENTRIES.includes(name));
    const going = Array.from({ length: random.pick([1, others.length - 1]) }, () => random.pick(others));
    this.begin('leave', `${going}`);
    for (const name of going)
      cluster.node(ENTRIES[0]).reconfigurer?.submit({ kind: 'leave', node: cluster.node(name).number }, false);
    return cluster.names.filter((name) => !going.includes(name));
  }

  #keepCalling(door: Door): void {
    const { world, random } = this;
    const key = `${door.name}-${random.below(40)}`;
    void door
      .read(key)
      .then((found) => door.raise(key, Number(found ?? 0)))
      .catch((error) => this.#onFailed(world.nowMs, `${door.name}: ${error}`))
      .then(() => world.at(world.nowMs + PAUSE_MS, () => this.#keepCalling(door)));
  }

  #onFailed(atMs: number, text: string): void {
    if (!this.#killsMs.some((ms) => atMs >= ms && atMs <= ms + KILL_MS))
      this.fail(`at ${Math.round(atMs)} ms, ${text}`);
  }
}
