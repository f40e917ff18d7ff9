import { DATABASE_PREFIX_BYTES } from '@memdb/protocol';
import { MEMORY_BYTES_MIN } from '../../../../src/config/processes.js';
import { decoded, failureOf } from '../actors/collections/words.js';
import { SEGMENT_BYTES_MIN } from '../run/edges.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import type { SimClusterOptions } from '../world/sim-cluster.js';
import { ATOMIC, RedisRun } from './redis-run.js';

const SMALLEST: Partial<SimClusterOptions> = {
  replicationFactor: 1,
  partitions: 1,
  weight: 0.1,
  syncIntervalMs: 1,
  segmentBytes: SEGMENT_BYTES_MIN,
  memoryBytesMax: MEMORY_BYTES_MIN,
  entriesMax: 1,
  valueBytesMax: 1,
  connectionsMax: 1,
  inflightMax: 1,
  requestTimeoutMs: 1,
};
const [INCIDENTS, PIPELINED, READS_MAX] = [8, 5, 50];

/**
 * About half of the settings have their smallest allowed value. A client writes one byte under a name of one byte, while nodes
 * restart. Every command is answered, and the key has its last acknowledged value, or one whose outcome was unknown.
 */
export function simulateSmallestSettings(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'smallest-settings', INCIDENTS);
}

class Run extends RedisRun {
  readonly #database: number;
  readonly #commands: readonly string[][] = this.random.pick([
    [
      ['SET', 'k'],
      ['GET', 'k'],
    ],
    [
      ['GETSET', 'k'],
      ['GET', 'k'],
    ],
    [
      ['HSET', 'k', 'f'],
      ['HGET', 'k', 'f'],
    ],
  ]);
  #acknowledged: string | null = null;
  readonly #unknown: Set<unknown> = new Set();

  constructor(seed: number) {
    const database = seed % 2 === 0 ? 0 : ATOMIC;
    // In the other databases a key has a prefix, which counts against the limit.
    const smallest = { ...SMALLEST, keyBytesMax: database === 0 ? 1 : DATABASE_PREFIX_BYTES };
    super(seed, 'smallest-settings', (random) => ({
      nodes: random.pick([1, 3]),
      durability: random.pick(['sync', 'interval']),
      valueBytesMax: 65_536,
      ...Object.fromEntries(Object.entries(smallest).filter(() => random.chance(0.5))),
    }));
    this.#database = database;
  }

  protected async prepare(): Promise<void> {}

  protected async incident(count: number): Promise<void> {
    const { cluster, random } = this;
    const victim = random.pick(cluster.names);
    this.begin('restart', victim);
    await this.#write(Array.from({ length: PIPELINED }, (_, at) => String.fromCharCode(48 + count * PIPELINED + at)));
    cluster.crash(victim, { powerLoss: cluster.durability === 'sync' });
    cluster.start([victim]);
    cluster.awaitReady();
    await this.#read();
    for (const text of cluster.fatalTexts()) this.fail(text);
    if (count === INCIDENTS - 1 && this.#acknowledged === null) this.fail('no write has succeeded');
  }

  async #write(values: readonly string[]): Promise<void> {
    const connection = await this.connect(this.random.pick(this.cluster.names), this.#database);
    const send = (value: string): Promise<string | undefined> =>
      new Promise((done) => connection.send([[...this.#commands[0], value]], (_, reply) => done(reply)));
    for (const [at, reply] of (await this.settle(Promise.all(values.map(send)))).entries()) {
      this.note(`${values[at]}: ${reply}`);
      if (failureOf(reply) === 'unknown') this.#unknown.add(values[at]);
      else if (reply?.[0] !== '-') this.#acknowledged = values[at];
      else if (failureOf(reply) === undefined) this.fail(`a write was answered with ${reply}`);
    }
    connection.close();
  }

  async #read(): Promise<void> {
    let reply: string | undefined;
    for (let reads = 0; reads < READS_MAX && failureOf(reply) !== undefined; reads++) {
      await this.pass(100);
      reply = await this.call(this.random.pick(this.cluster.names), this.#database, this.#commands[1]);
    }
    const value = decoded(reply ?? '-no reply\r\n');
    if (value !== this.#acknowledged && !this.#unknown.has(value))
      this.fail(`the key has ${value}, and ${this.#acknowledged} was acknowledged`);
    // The node must have seen the connection close, before it takes another.
    await this.pass(100);
  }
}
