import type { Words } from '../../../redis/support/raw-redis.js';
import { RedisConnection } from '../actors/redis-connection.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimPorts } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

const OK = '+OK\r\n';
const [OLD, NEW, ABSENT] = ['$3\r\nold\r\n', '$3\r\nnew\r\n', '$-1\r\n'];
/** Time for the nodes to find each other again. */
const CALM_MS = 6000;

/**
 * Reads of an atomic database that take no round, at the moments at which their proposer's open keys are wrong: beside a write
 * that is then lost, behind a cut, and while the proposer wins the database back. Random faults seldom hit those.
 */
export function simulateRoundlessReads(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'roundless-reads', 8);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #ports: SimPorts;
  #database = 15;

  constructor(seed: number) {
    super(seed, 'roundless-reads');
    this.#cluster = new SimCluster(this.world, { nodes: 3, redis: true, hasUsualFuel: true });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#ports = this.world.createPorts('program', true);
  }

  protected prepare(): Promise<void> {
    return Promise.resolve();
  }

  protected async incident(count: number): Promise<void> {
    await this.pass(CALM_MS);
    this.#database++;
    // A database without a holder is proposed where its first command arrives.
    const proposer = this.random.pick(this.#cluster.names);
    for (const key of ['key', 'other'])
      this.#expect(await this.#ask(proposer, ['SET', key, 'old']), OK, 'the first write');
    if (count % 4 < 2) await this.#loseWrite(proposer, count % 4 === 0);
    else await this.#loseDatabase(proposer, count % 4 === 3);
  }

  async #loseWrite(proposer: string, deletes: boolean): Promise<void> {
    const { names } = this.#cluster;
    const reader = this.random.pick(names);
    const [words, shown] = deletes ? [['DEL', 'key'], ABSENT] : [['SET', 'key', 'new'], NEW];
    this.begin('lost-write', `${words[0]} at ${proposer}, read at ${reader}`);
    for (const name of names) this.#disk(name).isHung = true;
    void this.#send(proposer, words);
    await this.pass(30);
    let first: string | undefined;
    void this.#send(reader, ['GET', 'key']).then((reply) => (first = reply));
    this.#expect(await this.#ask(reader, ['GET', 'other']), OLD, 'a read of an unchanged key, while all disks hang,');
    await this.pass(30);
    for (const name of names) this.#cluster.crash(name, { powerLoss: true });
    for (const name of names) this.#disk(name).isHung = false;
    this.#cluster.start();
    await this.pass(CALM_MS);
    if (first === shown)
      this.#expect(await this.#ask(reader, ['GET', 'key']), shown, 'a read after one that has shown the write');
  }

  async #loseDatabase(proposer: string, winsItBack: boolean): Promise<void> {
    const { network } = this.world;
    const others = this.#cluster.names.filter((name) => name !== proposer);
    this.begin(winsItBack ? 'regained-database' : 'lost-database', `of ${proposer}`);
    for (const link of others.flatMap((name) => [network.link(proposer, name), network.link(name, proposer)]))
      link.cut();
    // A proposer that was frozen has not noticed the cut, so it still takes itself for fit.
    const isFrozen = !winsItBack && this.random.chance(0.5);
    if (isFrozen) this.world.pause(proposer);
    await this.pass(2500);
    this.#expect(await this.#ask(others[0], ['SET', 'key', 'new']), OK, 'the write of the others');
    if (isFrozen) this.world.resume(proposer);
    const rival =
      others.find((name) => this.#cluster.ports(name).telemetry.metric('journal_replay_steps')) ?? others[0];
    const reads = [this.#send(proposer, ['GET', 'key'])];
    await this.pass(100);
    if (winsItBack) {
      this.#cluster.crash(rival, { powerLoss: false });
      // The answer to a Prepare waits for the disk, and that to a read's question does not.
      for (const name of others) Object.assign(this.#disk(name), { slowChance: 1, slowMs: 300 });
    }
    network.heal();
    for (let step = 0; step < 150; step++) {
      if (winsItBack && step % 10 === 0) reads.push(this.#send(proposer, ['SET', 'other', 'new']));
      reads.push(this.#send(proposer, ['GET', 'key']));
      await this.pass(10);
    }
    for (const name of others) this.#disk(name).slowChance = 0;
    if (winsItBack) this.#cluster.start([rival]);
    if ((await this.settle(Promise.all(reads))).includes(OLD))
      this.fail('a read has missed the write of another proposer');
    await this.pass(CALM_MS);
    this.#expect(await this.#ask(proposer, ['GET', 'key']), NEW, 'the last read');
  }

  #disk(name: string) {
    return this.world.disk(name).behaviour;
  }

  #expect(reply: string | undefined, wanted: string, what: string): void {
    if (reply !== wanted) this.fail(`${what} got ${JSON.stringify(reply)}`);
  }

  #ask(host: string, words: Words): Promise<string | undefined> {
    return this.settle(this.#send(host, words));
  }

  /** Sends a command over a connection of its own. */
  async #send(host: string, words: Words): Promise<string | undefined> {
    const connection = new RedisConnection(this.#ports, host, [['SELECT', `${this.#database}`]]);
    await connection.settled;
    if (!connection.isReady) return undefined;
    const reply = await new Promise<string | undefined>((resolve) =>
      connection.send([words], (_, text) => resolve(text)),
    );
    connection.close();
    return reply;
  }
}
