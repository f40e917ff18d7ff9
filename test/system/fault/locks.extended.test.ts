import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { type Lock, Redlock } from '../../redis/support/redlock.js';
import { RealCluster } from './real-cluster.js';

const LEASE_MS = 1500;
const CLIENTS = 6;
const KILLS = 3;
/** Locks that are taken between two faults. */
const LOCKS_BETWEEN = 10;

/** The critical section. At most one lock holder may be inside. */
class Witness {
  entered = 0;
  readonly broken: string[] = [];
  #holder: Lock | undefined;
  #waiting: { readonly entered: number; readonly resolve: () => void }[] = [];

  /** Resolves after `count` more holders have entered. */
  more(count: number): Promise<void> {
    return new Promise((resolve) => this.#waiting.push({ entered: this.entered + count, resolve }));
  }

  enter(lock: Lock): void {
    const now = Date.now();
    if (this.#holder !== undefined && this.#holder.expiration > now && lock.expiration > now) {
      this.broken.push(`two holders at ${now}, up to ${this.#holder.expiration} and ${lock.expiration}`);
    }
    this.#holder = lock;
    this.entered++;
    for (const { resolve } of this.#waiting.filter(({ entered }) => entered <= this.entered)) resolve();
    this.#waiting = this.#waiting.filter(({ entered }) => entered > this.entered);
  }

  leave(lock: Lock): void {
    if (this.#holder === lock) this.#holder = undefined;
  }
}

test('a lock taken with the redlock library never has two holders while nodes die', async (t) => {
  const cluster = await RealCluster.start(t, { nodes: 3 });
  const witness = new Witness();
  let isOver = false;
  const clients = Array.from({ length: CLIENTS }, (_, number) => {
    return useLock(t, cluster, number, witness, () => isOver);
  });
  for (let kill = 0; kill < KILLS; kill++) {
    await witness.more(LOCKS_BETWEEN);
    const node = cluster.node(kill % 3);
    await node.kill();
    t.is((await node.program.ended).signal, 'SIGKILL');
    await witness.more(LOCKS_BETWEEN);
    await node.start();
  }
  isOver = true;
  const refused = (await Promise.all(clients)).reduce((sum, count) => sum + count, 0);
  t.deepEqual(witness.broken, []);
  t.log(`${witness.entered} locks taken, ${refused} refused`);
});

/** Takes the lock again and again, at one node after the other; returns how often it did not get it. */
async function useLock(
  t: ExecutionContext,
  cluster: RealCluster,
  number: number,
  witness: Witness,
  isOver: () => boolean,
): Promise<number> {
  const nodes = cluster.nodes.map((_, index) => {
    // A command that was lost with its node is not sent again: redlock tries anew.
    const redis = new Redis(cluster.redisUrl(index), {
      maxRetriesPerRequest: 0,
      autoResendUnfulfilledCommands: false,
    });
    redis.on('error', () => {});
    t.teardown(() => redis.disconnect());
    return redis;
  });
  let refused = 0;
  for (let turn = number; !isOver(); turn++) {
    const redlock = new Redlock([nodes[turn % nodes.length]], { retryCount: 0 });
    try {
      const lock = await redlock.lock('the lock', LEASE_MS);
      witness.enter(lock);
      // Others get a chance to come in.
      await nodes[(turn + 1) % nodes.length].ping().catch(() => {});
      witness.leave(lock);
      await lock.unlock();
    } catch {
      refused++;
    }
  }
  return refused;
}
