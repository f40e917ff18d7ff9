import { Namespace, SerialContent } from '@memdb/protocol';
import { hasAccepted } from '../../../../src/model/acceptor-rules.js';
import type { Words } from '../../../redis/support/raw-redis.js';
import { RedisConnection } from '../actors/redis-connection.js';
import { type HashedKey, keyWithReplicas, rootKeyOf } from '../checks/hashed-key.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimPorts } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';
import type { RunReport, SimulateOptions } from './simulate.js';

const INCIDENTS = 12;
const FAULTS = ['none', 'slow-there', 'slow-back', 'lost-link', 'no-link', 'crash'] as const;
/** Time for a wake-up once the fault is over: less than the interval at which a node without a link polls. */
const WAKE_MS = 1500;
const STEP_MS = 20;

/**
 * Clients wait for a list and listen to a channel at one node, while another client pushes and publishes at a second
 * node, and something happens between those two. No waiter stays asleep beside a decided element, and a subscriber that
 * misses the message is closed. Under a random load the next fault would mostly hide a lost wake-up.
 */
export function simulateWakeUps(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'wake-ups', INCIDENTS);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #ports: SimPorts;
  /** The last atomic database that was used. */
  #database = 15;

  constructor(seed: number) {
    super(seed, 'wake-ups');
    this.#cluster = new SimCluster(this.world, { nodes: this.random.pick([3, 4]), redis: true });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#ports = this.world.createPorts('program', true);
  }

  protected prepare(): Promise<void> {
    return Promise.resolve();
  }

  protected async incident(count: number): Promise<void> {
    const { world, random } = this;
    const cluster = this.#cluster;
    const here = random.pick(cluster.names);
    const there = random.pick(cluster.names.filter((name) => name !== here));
    const fault = random.pick(FAULTS);
    // Every other list is the only key of an atomic database.
    const isAtomic = count % 2 === 1;
    const names = isAtomic ? () => rootKeyOf(++this.#database) : `jobs-${count}`;
    const hashed = keyWithReplicas(cluster, (replicas) => replicas.includes(there), names);
    const key = isAtomic ? `jobs-${count}` : hashed.key;
    const greeting = isAtomic ? [['SELECT', `${this.#database}`]] : [];
    const what = `${key}, from ${there} to ${here}`;
    this.begin(fault, what);
    const waiters = await this.#connect(here, 1 + random.below(3), greeting);
    const [subscriber] = await this.#connect(here, 1);
    const [producer] = await this.#connect(there, 1, greeting);
    if (fault === 'slow-there') world.network.link(here, there).detour(random.between(200, 600));
    if (fault === 'slow-back') world.network.link(there, here).detour(random.between(50, 300));
    if (fault === 'no-link') {
      world.cut(here, there);
      world.reset(here, there);
      await this.pass(STEP_MS);
    }
    let isHeard = false;
    subscriber.onPush = () => {
      isHeard = true;
    };
    const subscribed = this.#send(subscriber, ['SUBSCRIBE', key]);
    for (const waiter of waiters) this.#send(waiter, ['BLPOP', key, '0']);
    await this.pass(random.between(0, random.pick([5, 50, 300])));

    if (fault === 'lost-link') world.cut(there, here, { oneWay: true });
    const isListening = subscribed[0]?.startsWith('*') === true;
    const published = this.#send(producer, ['PUBLISH', key, 'news']);
    this.#send(producer, ['RPUSH', key, ...Array.from({ length: 1 + random.below(3) }, (_, index) => `${index}`)]);
    await this.pass(random.between(0, fault === 'crash' ? 12 : 400));
    if (fault === 'lost-link') world.reset(here, there);
    if (fault === 'crash') cluster.crash(there, { powerLoss: false });
    world.heal();
    await this.pass(STEP_MS);
    if (fault === 'crash') cluster.start([there]);
    await this.#until(
      () => cluster.names.every((name) => cluster.node(name).notReadyReason() === undefined),
      10 * WAKE_MS,
    );

    await this.pass(600);
    const isAsleep = (): boolean => waiters.some(({ pending }) => pending > 0) && this.#hasDecidedElements(hashed);
    if (!(await this.#until(() => !isAsleep(), WAKE_MS))) this.fail(`${what}: a waiter sleeps after ${fault}`);
    const isMissed = (): boolean => isListening && published[0]?.[0] === ':' && !isHeard && !subscriber.isClosed;
    if (!(await this.#until(() => !isMissed(), WAKE_MS))) this.fail(`${what}: a message is missed after ${fault}`);
    for (const connection of [...waiters, subscriber, producer]) connection.close();
    cluster.awaitReady();
  }

  async #connect(host: string, count: number, greeting: readonly Words[] = []): Promise<RedisConnection[]> {
    const connections = Array.from({ length: count }, () => new RedisConnection(this.#ports, host, greeting));
    await this.settle(Promise.all(connections.map(({ settled }) => settled)));
    return connections;
  }

  /** The list gets the reply. */
  #send(connection: RedisConnection, words: Words): (string | undefined)[] {
    const replies: (string | undefined)[] = [];
    connection.send([words], (_, reply) => {
      this.note(`${words.join(' ')} at ${connection.host} gets ${JSON.stringify(reply)}`);
      replies.push(reply);
    });
    return replies;
  }

  async #until(isDone: () => boolean, withinMs: number): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < withinMs && !isDone(); waitedMs += STEP_MS) await this.pass(STEP_MS);
    return isDone();
  }

  /** Whether two of the three replicas have voted for one state of the key that has elements. */
  #hasDecidedElements({ hash, view, bytes }: HashedKey): boolean {
    const votes = this.#cluster.names
      .flatMap((name) => this.#cluster.node(name).store?.serial.read(Namespace.key, hash, view, 0, bytes.length) ?? [])
      .filter(({ isVote, content }) => isVote && content === SerialContent.value);
    return votes.some(({ accepted }) => votes.filter((vote) => hasAccepted(vote, accepted)).length >= 2);
  }
}
