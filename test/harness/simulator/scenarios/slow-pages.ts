import { Namespace, type WireTopology } from '@memdb/protocol';
import { PURGE_TIMING } from '../../../../src/model/limits.js';
import type { ReplicationComponents } from '../../../../src/server/replication-components.js';
import type { Store } from '../../../../src/storage/store.js';
import { hashedKey, rootKeyOf } from '../checks/hashed-key.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { ATOMIC, RedisRun } from './redis-run.js';

const QUICK_PURGES = { ...PURGE_TIMING, tickMs: 2, intervalMs: 2, intervalShortMs: 2, ageMs: 2 };
const LARGE_WRITE = ['MSET', ...Array.from({ length: 40 }, (_, at) => [`k${at}`, 'v'.repeat(50_000)]).flat()];
const LARGE_WRITE_LIMIT_BYTES = 2_200_000;
const COMMANDS = 20;
const TAKE_OVER_MS = 3000;

/** The pages of an atomic database are slow to arrive, while purges go on, or while another node takes the database over. */
export function simulateSlowPages(options: SimulateOptions): Promise<RunReport> {
  const run = options.seed % 2 === 0 ? new FirstWrite(options.seed) : new StalePull(options.seed);
  return run.play(options, 'slow-pages', 1);
}

/** The first write takes longer than from one purge to the next, and succeeds. */
class FirstWrite extends RedisRun {
  constructor(seed: number) {
    super(seed, 'slow-pages', () => ({
      nodes: 3,
      segmentBytes: 2 ** 18,
      valueBytesMax: 2 ** 17 - 4096,
      purgePace: QUICK_PURGES,
    }));
  }

  protected async prepare(): Promise<void> {
    await this.drawApplication(LARGE_WRITE_LIMIT_BYTES);
  }

  protected async incident(): Promise<void> {
    this.begin('first-write');
    const reply = await this.call('n1', ATOMIC, LARGE_WRITE);
    if (reply !== '+OK\r\n') this.fail(`the first write is answered with ${reply}`);
    await this.checkApplication();
  }
}

/** A node pulls the pages of a proposal that only the lost proposer has. It takes the database over, and replays the journal just once. */
class StalePull extends RedisRun {
  constructor(seed: number) {
    super(seed, 'slow-pages', () => ({ nodes: 3 }));
  }

  protected async prepare(): Promise<void> {
    await this.drawApplication(16 * 1024);
    await this.pass(100);
    await this.call('n1', ATOMIC, ['INCR', 'count']);
    await this.pass(100);
  }

  protected async incident(): Promise<void> {
    const { world, cluster, proposer } = this;
    this.begin('stale-pull');
    const others = cluster.names.filter((name) => name !== proposer);
    const connection = await this.connect(proposer, ATOMIC);
    for (const name of others) world.cut(proposer, name);
    connection.send([['SET', 'undecided', 'v'.repeat(5000)]], () => {});
    await this.pass(100);
    for (const name of others) this.#pullInVain(name, proposer);
    const heir = this.random.pick(others);
    await this.pass(TAKE_OVER_MS);
    await this.#increment(heir);
    const replays = this.countReplays();
    for (let count = 0; count < COMMANDS; count++) await this.#increment(heir);
    if (replays() > 1) this.fail(`${replays()} replays for ${COMMANDS} commands`);
    await this.checkApplication();
  }

  async #increment(name: string): Promise<void> {
    const reply = await this.call(name, ATOMIC, ['INCR', 'count']);
    if (!reply?.startsWith(':')) this.fail(`${name} answers ${reply}`);
  }

  /** As if the root of the proposal had arrived before the cut, and its pages never did. */
  #pullInVain(name: string, proposer: string): void {
    const { store, number, topology } = this.cluster.node(proposer);
    const { hash, view, bytes } = hashedKey(rootKeyOf(ATOMIC), topology as WireTopology);
    const state = (store as Store).serial.read(Namespace.key, hash, view, 0, bytes.length);
    const { pulls } = (this.cluster.node(name).replication as ReplicationComponents).serial;
    pulls.flush = () => {};
    if (pulls.ensurePagesOfState(hash, state, number)) this.fail(`${name} has the pages already`);
  }
}
