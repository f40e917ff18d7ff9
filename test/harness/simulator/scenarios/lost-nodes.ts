import { type Client, MemDbError } from '@memdb/client';
import { libraryClient } from '../actors/connections.js';
import { RedisConnection } from '../actors/redis-connection.js';
import { roomyApplication, tenancyOf } from '../actors/tenancy.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { ClientRun, resultOrError } from './client-run.js';
import { LOSSES, loseNode } from './node-losses.js';

/** A node that has paused lately is waited for longer, so each cluster loses one node once. */
const INCIDENTS = 1;
const CALL_MS_MAX = 250;
const SHOP = roomyApplication('shop', 32, 1);

/** Makes call number `at` of one caller. It throws or returns false if something is wrong. */
type Caller = (at: number) => Promise<unknown>;

/**
 * Callers of every kind go on while one node is lost, and while it returns. A quorum is sound, so no call may fail or take long,
 * and every result is that of the caller's own earlier calls.
 */
export function simulateLostNodes(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'lost-nodes', INCIDENTS);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  #db!: Client;
  #isCalling = false;

  constructor(seed: number) {
    super(seed, 'lost-nodes');
    this.#cluster = new SimCluster(this.world, {
      nodes: this.random.pick([3, 3, 6]),
      hasOneOrder: true,
      redis: true,
      hasUsualFuel: true,
    });
    this.#cluster.start();
    this.#cluster.awaitReady();
  }

  protected async prepare(): Promise<void> {
    const cluster = this.#cluster;
    const { key, prefix: keyPrefix } = tenancyOf(SHOP);
    cluster
      .node(cluster.names[0])
      .reconfigurer?.submit({ kind: 'application', revision: 0, name: SHOP.name, next: SHOP }, false);
    await this.pass(2000);
    this.#db = libraryClient(cluster, this.world.createPorts('program', true), { key, keyPrefix });
    await this.settle(this.#db.ready());
  }

  protected async incident(count: number): Promise<void> {
    const { random, world } = this;
    const cluster = this.#cluster;
    const [loss, struck] = [random.pick(LOSSES), random.pick(cluster.names)];
    const redis = new RedisConnection(
      world.createPorts(`redis-${count}`, true),
      random.pick(cluster.names.filter((name) => name !== struck)),
    );
    await this.settle(redis.settled);
    this.#isCalling = true;
    const callers = { ...this.#callers(`${count}`), ...redisCallers(redis, `${count}`) };
    const calling = Promise.all(Object.entries(callers).map(([name, caller]) => this.#keepCalling(name, caller)));
    await this.pass(random.between(300, 400));
    this.begin(loss, struck);
    const mend = loseNode(cluster, struck, loss, ['program']);
    await this.pass(random.pick([150, 700, 1500]));
    this.note('it returns');
    mend();
    await this.pass(1000);
    this.#isCalling = false;
    await this.settle(calling);
    redis.close();
    for (const text of cluster.fatalTexts()) this.fail(text);
  }

  async #keepCalling(name: string, caller: Caller): Promise<void> {
    const { world, random } = this;
    for (let at = 0; this.#isCalling; at++) {
      const beganMs = world.nowMs;
      const result = await resultOrError(caller(at));
      const tookMs = world.nowMs - beganMs;
      if (result instanceof MemDbError)
        this.fail(`${name} has failed: ${result.code}, ${result.outcome}: ${result.message}`);
      else if (result === false) this.fail(`call ${at} of ${name} has a wrong result`);
      else if (tookMs > CALL_MS_MAX) this.fail(`${name} has taken ${tookMs.toFixed(0)} ms`);
      if (this.broken.length !== 0) return;
      await new Promise<void>((resolve) => world.at(world.nowMs + random.between(0, 20), resolve));
    }
  }

  #callers(run: string): Record<string, Caller> {
    const db = this.#db;
    const atomic = db.atomic();
    const session = 's'.repeat(this.random.pick([10, 2000]));
    const touch = async (): Promise<boolean> =>
      (await db.change(`session:${run}`, { if: 'present', expiry: { ttlMs: 60_000 } })).before === session;
    return {
      'set and get': async (at) =>
        at % 2 === 0 ? db.set(`plain:${run}`, `${at}`) : (await db.get(`plain:${run}`)) === `${at - 1}`,
      'sets in a row': async (at) => {
        const key = `row:${run}`;
        return (
          (await Promise.all([db.set(key, 'first'), db.delete(key), db.set(key, `${at}`), db.get(key)]))[3] === `${at}`
        );
      },
      setMany: (at) => db.setMany(['a', 'b', 'c', 'a'].map((name) => [`many:${name}`, `${at}`])),
      'set of a serial key': (at) =>
        at === 0 ? db.cas(`turned:${run}`, undefined, '0') : db.set(`turned:${run}`, `${at}`),
      cas: (at) => db.cas(`cas:${run}`, at === 0 ? undefined : `${at - 1}`, `${at}`),
      'pushes in a row': async (at) => {
        const list = db.list(`list:${run}`);
        return (
          (await Promise.all([list.pushLast(['a']), list.pushLast(['b'])])).join() === `${2 * at + 1},${2 * at + 2}`
        );
      },
      'serial add': async (at) =>
        (await db.counter(`count:${run}`).add(1n, { consistency: 'serial' })) === BigInt(at + 1),
      session: async (at) =>
        at === 0 ? db.set(`session:${run}`, session) : (await Promise.all([touch(), touch()])).every(Boolean),
      transaction: (at) => atomic.transaction(async (tx) => tx.set(`tx:${run}`, `${at}`)),
      'atomic get': (at) => (at === 0 ? atomic.set(`read:${run}`, 'v') : atomic.contains(`read:${run}`)),
    };
  }
}

/** On six nodes the node of a Redis client forwards half of these. */
function redisCallers(redis: RedisConnection, run: string): Record<string, Caller> {
  const caller =
    (key: string): Caller =>
    (at) =>
      new Promise((resolve, reject) => {
        const commands = [
          ['SET', key, 'first'],
          ['SET', key, `${at}`],
          ['GET', key],
        ];
        redis.send(commands, (index, reply) => {
          if (reply === undefined || reply[0] === '-')
            reject(new MemDbError('unavailable', `${commands[index][0]}: ${reply}`));
          else if (index === 2) resolve(reply.split('\r\n')[1] === `${at}`);
        });
      });
  return Object.fromEntries(['a', 'b', 'c', 'd'].map((name) => [`Redis ${name}`, caller(`redis:${run}:${name}`)]));
}
