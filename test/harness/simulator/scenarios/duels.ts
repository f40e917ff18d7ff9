import { SteadyClient } from '../actors/steady-client.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { ATOMIC, RedisRun } from './redis-run.js';

const [SETTLE_MS, WINDOW_MS] = [9000, 3000];
const [REPLAYS_MAX, RATE_SHARE_MIN] = [2, 0.7];
const FILL = "for i = 1, 500 do redis.call('SET', ARGV[1] .. i, i) end";

/**
 * The proposer of an atomic database freezes, dies and returns, on machines where a replay of its journal takes seconds. Clients at
 * all nodes go on. The database must change its proposer about once each time, and get its rate back.
 */
export function simulateDuels(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'duels', 3);
}

class Run extends RedisRun {
  #clients: SteadyClient[] = [];
  #victim = '';

  constructor(seed: number) {
    super(seed, 'duels', () => ({ nodes: 3, segmentBytes: 8 * 1024 * 1024 }));
  }

  protected async prepare(): Promise<void> {
    const { random, world, cluster } = this;
    this.#clients = [...cluster.names, ...cluster.names].map(
      (host) =>
        new SteadyClient(world, this.ports, { host, database: ATOMIC, pauseMs: 100 }, () => [['INCR', 'count']]),
    );
    for (let part = 0; part < 50; part++) await this.call('n1', ATOMIC, ['EVAL', FILL, '0', `${part}:`]);
    const slowness = random.pick([20, 40, 60]);
    world.equip(cluster.names, () => ({ slowness, linkBytesPerMs: 100_000, diskBytesPerMs: 100_000 }));
    await this.pass(WINDOW_MS);
  }

  #rateBeside(host: string): number {
    return this.#clients.flatMap((client) => (client.host === host ? [] : client.since(this.world.nowMs - WINDOW_MS)))
      .length;
  }

  protected async incident(count: number): Promise<void> {
    const { world, cluster } = this;
    const kind = ['freeze', 'kill', 'return'][count];
    if (kind !== 'return') this.#victim = this.proposer;
    const victim = this.#victim;
    const [before, replays, fromMs] = [this.#rateBeside(victim), this.countReplays(), world.nowMs];
    this.begin(kind, victim);
    if (kind === 'kill') cluster.crash(victim);
    else if (kind === 'return') cluster.start([victim]);
    else {
      world.pause(victim);
      world.at(fromMs + this.random.between(500, 3500), () => world.resume(victim));
    }
    await this.pass(SETTLE_MS);
    const { proposer } = this;
    await this.pass(WINDOW_MS);
    this.note(`${replays()} replays`);
    if (replays() > REPLAYS_MAX || this.proposer !== proposer)
      this.fail(`after a ${kind}: ${replays()} replays, and the proposer is ${proposer} and then ${this.proposer}`);
    if (this.#rateBeside(victim) < RATE_SHARE_MIN * before)
      this.fail(`after a ${kind}: ${this.#rateBeside(victim)} answers, and ${before} before`);
    for (const client of this.#clients)
      if (client.host !== victim && client.firstErrorSince(fromMs) !== undefined)
        this.fail(`after a ${kind}: ${client.name} got ${client.firstErrorSince(fromMs)}`);
  }
}
