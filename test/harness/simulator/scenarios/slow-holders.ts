import { SteadyClient } from '../actors/steady-client.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimZones } from '../world/sim-zones.js';
import { ATOMIC, RedisRun } from './redis-run.js';

const [GRACE_MS, WINDOW_MS, PAUSE_MS] = [3000, 5000, 40];
const KINDS = ['far', 'lossy', 'short-of-cpu'] as const;
const SICK = 'n3';

/**
 * A proposer is alive, but far from the two other replicas, or it loses a fifth of its packets. After three seconds those two
 * have half of their rate or more. A proposer that is known to pause now and then keeps its keys.
 */
export function simulateSlowHolders(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed, KINDS[options.seed % KINDS.length]).play(options, 'slow-holders', 1);
}

class Run extends RedisRun {
  readonly #kind: string;

  constructor(seed: number, kind: string) {
    super(seed, 'slow-holders', (_, world) => {
      if (kind === 'far') world.network.divideInto(new SimZones([1, 150, 150]));
      return { nodes: 3 };
    });
    this.#kind = kind;
  }

  protected async prepare(): Promise<void> {
    // Until the first health reports have come, the node would pass its writes on.
    await this.pass(100);
    for (const database of [0, ATOMIC]) await this.call(SICK, database, ['INCR', 'count']);
  }

  /** A first pause looks like a freeze, and moves the keys in use. So the node shows that it is busy while only other keys are. */
  async #becomeBusy(): Promise<void> {
    const { world } = this;
    const others = ['n1', 'n2'].map(
      (host) => new SteadyClient(world, this.ports, { host, database: 0, pauseMs: 10 }, () => [['SET', host, 'v']]),
    );
    this.#pauseFor(1000);
    await this.pass(1000);
    for (const client of others) void client.stop();
  }

  #pauseFor(totalMs: number): void {
    const { world } = this;
    for (let ms = 100; ms < totalMs; ms += 500) {
      world.at(world.nowMs + ms, () => world.pause(SICK));
      world.at(world.nowMs + ms + 350, () => world.resume(SICK));
    }
  }

  protected async incident(): Promise<void> {
    const { world, cluster } = this;
    const kind = this.#kind;
    if (kind === 'short-of-cpu') await this.#becomeBusy();
    const clients = cluster.names.flatMap((host) =>
      [0, ATOMIC].map(
        (database) =>
          new SteadyClient(world, this.ports, { host, database, pauseMs: PAUSE_MS }, () => [['INCR', 'count']]),
      ),
    );
    const replays = this.countReplays();
    this.begin(kind);
    if (kind === 'lossy')
      for (const name of ['n1', 'n2'])
        for (const link of [world.network.link(SICK, name), world.network.link(name, SICK)]) link.lose(0.2);
    if (kind === 'short-of-cpu') this.#pauseFor(GRACE_MS);
    await this.pass(GRACE_MS + WINDOW_MS);
    if ((this.proposer === SICK) !== (kind === 'short-of-cpu') || replays() > 2)
      this.fail(`${kind}: ${this.proposer} proposes, after ${replays()} replays`);
    for (const client of clients.filter(({ host }) => host !== SICK)) {
      const { length } = client.since(world.nowMs - WINDOW_MS);
      this.note(`${client.name}: ${length} answers`);
      if (length < WINDOW_MS / PAUSE_MS / 2) this.fail(`${kind}: ${client.name} has had ${length} answers`);
    }
  }
}
