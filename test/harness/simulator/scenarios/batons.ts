import { problemOf, type Stream } from '../actors/atomic/shared-connections.js';
import type { Answer } from '../actors/collections/incidents.js';
import { decoded, failureOf } from '../actors/collections/words.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { ATOMIC, RedisRun } from './redis-run.js';

const COMMANDS = 40;
/** Time for the nodes to find each other again. */
const CALM_MS = 6000;

/**
 * A connection has several frames in flight at the moments at which their order is at risk: their replies are lost, or their round is,
 * and its proposer wins the database back. Random faults seldom hit those.
 */
export function simulateBatons(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'batons', 8);
}

class Run extends RedisRun {
  constructor(seed: number) {
    super(seed, 'batons', () => ({ nodes: 3 }));
  }

  protected async prepare(): Promise<void> {
    for (const name of this.cluster.names) this.world.disk(name).behaviour.syncMsMax = 20;
    await this.call(this.random.pick(this.cluster.names), ATOMIC, ['SET', 'other', 'v']);
  }

  protected async incident(count: number): Promise<void> {
    const { proposer } = this;
    const others = this.cluster.names.filter((name) => name !== proposer);
    const stream =
      count % 2 === 0
        ? await this.#loseReplies(`list${count}`, proposer, this.random.pick(others))
        : await this.#loseRound(`list${count}`, proposer, others);
    this.world.heal();
    this.cluster.start(this.cluster.names.filter((name) => !this.world.isRunning(name)));
    await this.pass(CALM_MS);
    const reply = await this.call(proposer, ATOMIC, ['LRANGE', stream.key, '0', '-1']);
    const list = (decoded(reply ?? '') as string[]).map(Number);
    const problem = problemOf(stream, list);
    if (problem !== undefined) this.fail(`${stream.key}: ${problem}; the list is ${list}`);
  }

  async #loseReplies(key: string, proposer: string, sender: string): Promise<Stream> {
    this.begin('lost-replies', `from ${proposer} to ${sender}`);
    const answered = await this.#send(key, sender, () => this.world.network.link(proposer, sender).cut());
    await this.pass(50);
    this.cluster.crash(proposer);
    this.world.network.heal();
    return answered();
  }

  async #loseRound(key: string, proposer: string, others: readonly string[]): Promise<Stream> {
    const { world } = this;
    this.begin('lost-round', `of ${proposer}`);
    const answered = await this.#send(key, proposer, () => {
      for (const name of others) world.cut(proposer, name);
    });
    await this.call(others[0], ATOMIC, ['SET', 'other', key]);
    this.cluster.crash(this.proposer);
    world.heal();
    return answered();
  }

  /** Sends commands one by one, with the fault among them. The result waits for their replies. */
  async #send(key: string, host: string, fault: () => void): Promise<() => Promise<Stream>> {
    const { random } = this;
    const connection = await this.connect(host, ATOMIC);
    const writes = Array.from({ length: COMMANDS }, () => random.chance(0.5));
    const faultAt = COMMANDS / 2 + random.below(COMMANDS / 4);
    const asked: Promise<Answer>[] = [];
    for (const [index, isWrite] of writes.entries()) {
      if (index === faultAt) fault();
      const words = isWrite ? ['RPUSH', key, `${index}`] : ['LLEN', key];
      asked.push(
        new Promise((done) =>
          connection.send([words], (_, reply) => done(failureOf(reply) ?? { value: decoded(reply ?? '') })),
        ),
      );
      await this.pass(random.between(1, 5));
    }
    return async () => {
      const answers = await this.settle(Promise.all(asked));
      connection.close();
      return { key, writes, answers };
    };
  }
}
