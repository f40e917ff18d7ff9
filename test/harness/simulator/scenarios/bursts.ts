import type { Words } from '../../../redis/support/raw-redis.js';
import { SteadyClient } from '../actors/steady-client.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import type { SimRandom } from '../world/sim-random.js';
import { ATOMIC, RedisRun } from './redis-run.js';

const BURST_MS = 3000;
const LARGE = 'v'.repeat(100_000);
const SCRIPT = "local n = 0 for i = 1, 2000 do n = n + i end return redis.call('INCR', KEYS[1])";
/** No node has more operations in flight, however many its clients have sent. */
const PENDING_MAX = 6000;

/** Each with its connections, and the pipeline of each. */
const BURSTS: Readonly<Record<string, readonly [number, (random: SimRandom) => Words[]]>> = {
  large: [
    150,
    (random) => [
      ['SET', `large${random.below(20)}`, LARGE],
      ['GET', `large${random.below(20)}`],
    ],
  ],
  counter: [300, () => Array.from({ length: 64 }, () => ['INCR', 'counter'])],
  script: [200, () => Array.from({ length: 4 }, () => ['EVAL', SCRIPT, '1', 'script'])],
  small: [300, (random) => Array.from({ length: 64 }, () => ['SET', `small${random.below(5000)}`, 'v'])],
};

/** Slow machines get far more at once than they can do within a timeout. No command may fail, or take effect twice. */
export function simulateBursts(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'bursts', 2);
}

class Run extends RedisRun {
  constructor(seed: number) {
    super(seed, 'bursts', (random) => ({ nodes: random.pick([3, 3, 5]), segmentBytes: 8 * 1024 * 1024 }));
  }

  protected async prepare(): Promise<void> {
    const { random, world, cluster } = this;
    world.equip(cluster.names, () => ({
      slowness: random.pick([4, 16, 40]),
      linkBytesPerMs: random.pick([2000, 10_000]),
      diskBytesPerMs: random.pick([8000, 20_000]),
    }));
  }

  protected async incident(count: number): Promise<void> {
    const { random, world, cluster } = this;
    const [kind, database] = [random.pick(Object.keys(BURSTS)), count * ATOMIC];
    const [length, pipeline] = BURSTS[kind];
    const hosts = random.chance(0.5) ? cluster.names : [random.pick(cluster.names)];
    this.begin(kind, `in database ${database} at ${hosts}`);
    const light = new SteadyClient(world, this.ports, { host: hosts[0], database: 1, pauseMs: 50 }, () => [
      ['SET', 'light', 'v'],
    ]);
    const clients = Array.from(
      { length },
      () =>
        new SteadyClient(world, this.ports, { host: random.pick(hosts), database, pauseMs: BURST_MS }, () =>
          pipeline(random),
        ),
    );
    let pending = 0;
    for (const endMs = world.nowMs + BURST_MS; world.nowMs < endMs; await this.pass(10))
      pending = Math.max(
        pending,
        ...hosts.map((name) => (cluster.node(name).replication?.pending ?? 0) / hosts.length),
      );
    await this.settle(Promise.all(clients.map((client) => client.stop())));
    await this.settle(light.stop());
    if (pending > PENDING_MAX) this.fail(`a node has begun ${pending} operations at once`);
    const failed = [light, ...clients].find((client) => client.firstErrorSince(0) !== undefined);
    if (failed !== undefined) return this.fail(`${kind}: ${failed.name} got ${failed.firstErrorSince(0)}`);
    if (kind !== 'counter' && kind !== 'script') return;
    const [sent, reply] = [
      clients.flatMap(({ answers }) => answers).length,
      await this.call(hosts[0], database, ['INCRBY', kind, '0']),
    ];
    if (reply !== `:${sent}\r\n`) this.fail(`${sent} increments have made ${reply}`);
  }
}
