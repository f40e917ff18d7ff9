import test from 'ava';
import { Redis } from 'ioredis';
import { deadlineMs, within } from './events.js';
import { cyclesOf } from './fault-cycles.js';
import { RealCluster } from './real-cluster.js';

const WRITERS = 12;
const COUNTERS = 4;
/** A writer tries again after this time. */
const REFUSED_PAUSE_MS = 5;

/** A load of Redis clients that records their replies while nodes are killed. */
class RedisLoad {
  /** Acknowledged values, by their keys. */
  readonly stored: Map<string, string> = new Map();
  /** What each INCR answered, by its key. */
  readonly counted: Map<string, number[]> = new Map();
  /** INCRs that may have been applied, by their key. */
  readonly inDoubt: Map<string, number> = new Map();
  /** Error counts, by the first word of the error. */
  readonly errors: Map<string, number> = new Map();
  #acknowledged = 0;
  #isStopping = false;
  readonly #redis: Redis;
  readonly #done: Promise<unknown>;

  constructor(redis: Redis) {
    this.#redis = redis;
    const setters = Array.from({ length: WRITERS }, (_, writer) =>
      this.#repeat(async (turn) => {
        const key = `set ${writer} ${turn}`;
        await redis.set(key, `value ${turn}`);
        this.stored.set(key, `value ${turn}`);
      }),
    );
    const counters = Array.from({ length: WRITERS }, (_, writer) => this.#count(`count ${writer % COUNTERS}`));
    this.#done = Promise.all([...setters, ...counters]);
  }

  async more(count: number): Promise<void> {
    const goal = this.#acknowledged + count;
    const progressText = (): string => `${count} more answers; errors: ${JSON.stringify([...this.errors])}`;
    await within(deadlineMs, () => this.#acknowledged >= goal, progressText);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#done;
  }

  #count(key: string): Promise<void> {
    const answers = this.counted.get(key) ?? [];
    this.counted.set(key, answers);
    return this.#repeat(async () => {
      try {
        answers.push(await this.#redis.incr(key));
      } catch (error) {
        if (wordOf(error) === 'INDOUBT') this.inDoubt.set(key, (this.inDoubt.get(key) ?? 0) + 1);
        throw error;
      }
    });
  }

  async #repeat(work: (turn: number) => Promise<void>): Promise<void> {
    for (let turn = 0; !this.#isStopping; turn++) {
      try {
        await work(turn);
        this.#acknowledged++;
      } catch (error) {
        this.errors.set(wordOf(error), (this.errors.get(wordOf(error)) ?? 0) + 1);
        await new Promise((resolve) => setTimeout(resolve, REFUSED_PAUSE_MS));
      }
    }
  }
}

function wordOf(error: unknown): string {
  return error instanceof Error ? (error.message.split(' ')[0] ?? '') : String(error);
}

test('clients of Redis lose no acknowledged SET and count exactly while other nodes are killed', async (t) => {
  const cluster = await RealCluster.start(t, { nodes: 3 });
  const redis = new Redis(cluster.redisUrl(0), { autoResendUnfulfilledCommands: false, maxRetriesPerRequest: 0 });
  t.teardown(() => redis.disconnect());
  const load = new RedisLoad(redis);
  await load.more(500);
  for (let cycle = 0; cycle < cyclesOf(4); cycle++) {
    const victim = cluster.node(1 + (cycle % 2));
    await victim.kill();
    await load.more(300);
    await victim.start();
    await load.more(300);
  }
  await load.stop();
  t.deepEqual(
    [...load.errors.keys()].filter((word) => !/^(INDOUBT|NOREPLICAS|CLUSTERDOWN|TRYAGAIN)$/.test(word)),
    [],
  );
  for (const [key, value] of load.stored) t.is(await redis.get(key), value, key);
  for (const [key, answers] of load.counted) {
    t.is(new Set(answers).size, answers.length, `${key}: no two were told the same`);
    const total = Number(await redis.get(key));
    const inDoubt = load.inDoubt.get(key) ?? 0;
    t.true(
      total >= answers.length && total <= answers.length + inDoubt,
      `${key}: ${total} of ${answers.length}, ${inDoubt} in doubt`,
    );
  }
  const counts = [...load.counted.values()].reduce((sum, answers) => sum + answers.length, 0);
  t.log(`${load.stored.size} SETs, ${counts} INCRs; errors: ${JSON.stringify([...load.errors])}`);
});
