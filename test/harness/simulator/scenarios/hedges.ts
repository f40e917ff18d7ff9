import { type Client, MemDbError } from '@memdb/client';
import { libraryClient } from '../actors/connections.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { ClientRun, resultOrError } from './client-run.js';

const INCIDENTS = 12;
const TIMEOUT_MS = 2000;
/** A round trip up to this long leaves time for the round. */
const IN_TIME_MS = TIMEOUT_MS - 100;

/**
 * The links between a client and the nodes have different delays, so that attempts of one serial call overtake each
 * other. A call must succeed if an answer comes in time, take effect at most once, and have no effect if it is reported
 * as not applied.
 */
export function simulateHedges(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'hedges', INCIDENTS);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #far: Client;
  readonly #near: Client;

  constructor(seed: number) {
    super(seed, 'hedges');
    this.#cluster = new SimCluster(this.world, { nodes: this.random.pick([1, 3, 3, 4]) });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#far = libraryClient(this.#cluster, this.world.createPorts('far'), { timeoutMs: TIMEOUT_MS });
    this.#near = libraryClient(this.#cluster, this.world.createPorts('near'), {});
  }

  protected async prepare(): Promise<void> {
    await this.settle(Promise.all([this.#far.ready(), this.#near.ready()]));
  }

  protected async incident(count: number): Promise<void> {
    const key = `key-${count}`;
    const kind = this.random.pick(['add', 'race']);
    const slowestMs = this.#slowDown();
    this.begin(kind, `${key}, round trips of up to ${slowestMs.toFixed(0)} ms`);
    // In a race the condition becomes true while the attempts are in flight.
    const condition = kind === 'race' ? ({ if: 'present' } as const) : {};
    const call = resultOrError(this.#far.change(key, { ...condition, then: { add: 1 } }));
    if (kind === 'race') {
      await this.pass(this.random.between(0, 1000));
      await this.settle(this.#near.cas(key, undefined, '0'));
    }
    const result = await this.settle(call);
    this.world.heal();
    await this.pass(2 * TIMEOUT_MS);
    const effects = Number((await this.settle(this.#near.get(key, { consistency: 'serial' }))) ?? 0);

    if (!(result instanceof MemDbError)) {
      if (effects !== Number(result.applied))
        this.fail(`${key}: applied is ${result.applied}, with ${effects} effects`);
      return;
    }
    const errorText = `${key}: ${result.code}, ${result.outcome}: ${result.message}`;
    if (effects > Number(result.outcome === 'unknown')) this.fail(`${errorText} It had ${effects} effects`);
    if (kind === 'add' && slowestMs < IN_TIME_MS) this.fail(`${errorText} Every node answered in time`);
    if (result.code === 'timeout' && !result.message.includes(`within ${TIMEOUT_MS} ms`)) this.fail(errorText);
  }

  /** Delays requests and replies, and returns the longest round trip. */
  #slowDown(): number {
    const { network } = this.world;
    const longestMs = this.random.pick([1000, IN_TIME_MS, 3000]);
    const trips = this.#cluster.names.map((name) => {
      const tripMs = this.random.between(longestMs / 2, longestMs);
      const thereMs = this.random.pick([0, 0, 0.5, 1]) * tripMs;
      network.link('far', name).detour(thereMs);
      network.link(name, 'far').detour(tripMs - thereMs);
      return tripMs;
    });
    return Math.max(...trips);
  }
}
