import { Namespace, SerialContent, type SerialState } from '@memdb/protocol';
import { hasAccepted } from '../../../../src/model/acceptor-rules.js';
import type { Words } from '../../../redis/support/raw-redis.js';
import { RedisConnection } from '../actors/redis-connection.js';
import { type HashedKey, keyWithReplicas, rootKeyOf } from '../checks/hashed-key.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimPorts } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

/** With a fault, and in all. */
const [FAULTY_INCIDENTS, INCIDENTS] = [18, 21];
const FAULTS = ['none', 'slow-there', 'slow-back', 'lost-link', 'no-link', 'crash'] as const;
/** Time for a wake-up once the fault is over: less than the interval at which a node without a link polls. */
const WAKE_MS = 1500;
const POLL_MS = 5000;
const STEP_MS = 20;
/** It runs too long for the main thread. */
const LONG_PUSH = "for _ = 1, 2e7 do end return redis.call('RPUSH', KEYS[1], 'job')";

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

  protected incident(count: number): Promise<void> {
    if (count === INCIDENTS - 1) return this.#pushFromThread();
    if (count >= FAULTY_INCIDENTS) return this.#appendAndDelete(count);
    return count % 6 < 4 ? this.#pushAndPublish(count) : this.#appendUnsent(count);
  }

  /**
   * A proposer dies with an entry in its log that it has sent to nobody. The reader's next try finds nothing, and
   * afterwards the entry may yet be decided: by the restarted node's streams, or by a round that finds it.
   */
  async #appendUnsent(count: number): Promise<void> {
    const { world, random } = this;
    const cluster = this.#cluster;
    const here = random.pick(cluster.names);
    const there = random.pick(cluster.names.filter((name) => name !== here));
    const { hashed, key, greeting } = this.#keyAt(there, count);
    const decider = random.pick(['stream', 'late-stream', 'round']);
    this.begin('unsent', `${key}, from ${there} to ${here}, decided by a ${decider}`);
    const [reader] = await this.#connect(here, 1, greeting);
    const [producer] = await this.#connect(there, 1, greeting);
    for (const id of ['1-1', '1-2']) {
      this.#send(producer, ['XADD', key, id, 'field', 'seen']);
      await this.pass(100);
    }
    const { counter } = this.#decidedState(hashed)?.stamp ?? { counter: Number.POSITIVE_INFINITY };
    this.#send(reader, ['XREAD', 'BLOCK', '0', 'STREAMS', key, '1-2']);
    await this.pass(100);

    for (const other of cluster.names) if (other !== there) world.cut(there, other, { oneWay: true });
    this.#send(producer, ['XADD', key, '1-3', 'field', 'unsent']);
    await this.pass(100);
    cluster.crash(there, { powerLoss: false });
    for (const other of cluster.names) if (other !== there) world.reset(there, other);
    world.heal();
    await this.pass(100);
    // The other replicas answer the reader first.
    for (const other of cluster.names) if (other !== there) world.network.link(there, other).detour(10);
    cluster.start([there]);
    world.runUntil(() => cluster.node(there).replication !== undefined, world.nowMs + 10 * WAKE_MS);
    const streams = decider === 'stream' ? [] : (cluster.node(there).replication?.streams ?? []);
    for (const stream of streams) if (stream !== undefined) stream.flush = () => {};
    await this.until(() => this.#areReady, 10 * WAKE_MS);
    await this.pass(100);
    const [other] = await this.#connect(there, 1, greeting);
    // This write changes nothing, and takes a round.
    if (decider === 'round') this.#send(other, ['XDEL', key, '9-9']);
    await this.pass(100);
    for (const stream of streams) if (stream !== undefined) Reflect.deleteProperty(stream, 'flush');
    world.heal();

    await this.pass(600);
    const isAsleep = (): boolean => reader.pending > 0 && (this.#decidedState(hashed)?.stamp.counter ?? 0) > counter;
    // No proposer learns that a stream has decided the entry, so only a poll finds it.
    const withinMs = decider === 'round' ? WAKE_MS : WAKE_MS + POLL_MS;
    if (!(await this.until(() => !isAsleep(), withinMs))) this.fail(`${key}: a reader sleeps beside an entry`);
    for (const connection of [reader, producer, other]) connection.close();
    cluster.awaitReady();
  }

  /** An entry wakes all readers, although its round ends with a delivery. The stream's deletion wakes a group's reader. */
  async #appendAndDelete(count: number): Promise<void> {
    const [here, there] = [0, 1].map(() => this.random.pick(this.#cluster.names));
    const { key, greeting } = this.#keyAt(there, count);
    this.begin('none', `${key}, from ${there} to ${here}`);
    const [patient, ...readers] = await this.#connect(here, 3, greeting);
    const [producer] = await this.#connect(there, 1, greeting);
    const send = (connection: RedisConnection, line: string): unknown => this.#send(connection, line.split(' '));
    const wake = async (writes: readonly string[]): Promise<void> => {
      await this.pass(300);
      producer.send(
        writes.map((line) => line.split(' ')),
        () => {},
      );
      if (!(await this.until(() => readers.every(({ pending }) => pending === 0), WAKE_MS)))
        this.fail(`a reader sleeps after ${writes[0]}`);
    };
    // Nodes poll for a while after a link has come back.
    if (count === FAULTY_INCIDENTS) await this.pass(3 * POLL_MS);
    for (const line of [
      `SET ${key}-other 1`,
      `XADD ${key} 1 f v`,
      `XGROUP CREATE ${key} g 0`,
      `XREADGROUP GROUP g ann STREAMS ${key} >`,
    ])
      send(producer, line);
    await this.until(() => producer.pending === 0, WAKE_MS);
    send(patient, `XREAD BLOCK 0 STREAMS ${key} 99`);
    await this.pass(100);
    for (const reader of readers) send(reader, `XREAD BLOCK 0 STREAMS ${key} 1`);
    await wake([`XADD ${key} 2 f v`, `XACK ${key} g 1`, `XREADGROUP GROUP g ann STREAMS ${key} >`]);
    await this.until(() => producer.pending === 0, WAKE_MS);
    send(readers[0], `XREADGROUP GROUP g bob BLOCK 0 STREAMS ${key} >`);
    await wake([`DEL ${key}`]);
    for (const connection of [patient, ...readers, producer]) connection.close();
  }

  /** A script that has run in a thread wakes the waiter of an atomic database. */
  async #pushFromThread(): Promise<void> {
    const [here, there] = [0, 1].map(() => this.random.pick(this.#cluster.names));
    const { key, greeting } = this.#keyAt(there, 1);
    this.begin('thread', `${key}, from ${there} to ${here}`);
    const [waiter] = await this.#connect(here, 1, greeting);
    const [producer] = await this.#connect(there, 1, greeting);
    this.#cluster.hasSlowThreads = false;
    this.#send(producer, ['SET', `${key}-other`, '1']);
    await this.until(() => producer.pending === 0, WAKE_MS);
    this.#send(waiter, ['BLPOP', key, '0']);
    await this.pass(300);
    this.#send(producer, ['EVAL', LONG_PUSH, '1', key]);
    await this.until(() => producer.pending === 0, 10 * WAKE_MS);
    if (!(await this.until(() => waiter.pending === 0, WAKE_MS))) this.fail('a waiter sleeps after a long script');
    for (const connection of [waiter, producer]) connection.close();
  }

  /** A new key with a replica at `name`. Every other one is the only key of an atomic database. */
  #keyAt(name: string, count: number): { hashed: HashedKey; key: string; greeting: Words[] } {
    const isAtomic = count % 2 === 1;
    const names = isAtomic ? () => rootKeyOf(++this.#database) : `jobs-${count}`;
    const hashed = keyWithReplicas(this.#cluster, (replicas) => replicas.includes(name), names);
    if (!isAtomic) return { hashed, key: hashed.key, greeting: [] };
    return { hashed, key: `jobs-${count}`, greeting: [['SELECT', `${this.#database}`]] };
  }

  get #areReady(): boolean {
    return this.#cluster.names.every((name) => this.#cluster.node(name).notReadyReason() === undefined);
  }

  async #pushAndPublish(count: number): Promise<void> {
    const { world, random } = this;
    const cluster = this.#cluster;
    const here = random.pick(cluster.names);
    const there = random.pick(cluster.names.filter((name) => name !== here));
    const fault = random.pick(FAULTS);
    const { hashed, key, greeting } = this.#keyAt(there, count);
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
    await this.until(() => this.#areReady, 10 * WAKE_MS);

    await this.pass(600);
    const isAsleep = (): boolean =>
      waiters.some(({ pending }) => pending > 0) && this.#decidedState(hashed) !== undefined;
    if (!(await this.until(() => !isAsleep(), WAKE_MS))) this.fail(`${what}: a waiter sleeps after ${fault}`);
    const isMissed = (): boolean => isListening && published[0]?.[0] === ':' && !isHeard && !subscriber.isClosed;
    if (!(await this.until(() => !isMissed(), WAKE_MS))) this.fail(`${what}: a message is missed after ${fault}`);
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

  /** The state of the key for which two of the three replicas have voted, if it has elements. */
  #decidedState({ hash, view, bytes }: HashedKey): SerialState | undefined {
    const votes = this.#cluster.names
      .flatMap((name) => this.#cluster.node(name).store?.serial.read(Namespace.key, hash, view, 0, bytes.length) ?? [])
      .filter(({ isVote, content }) => isVote && content === SerialContent.value);
    return votes.find(({ accepted }) => votes.filter((vote) => hasAccepted(vote, accepted)).length >= 2);
  }
}
