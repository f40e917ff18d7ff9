import type { ExecutionContext } from 'ava';
import { RedisConnection } from '../simulator/actors/redis-connection.js';
import { SimCluster, type SimClusterOptions } from '../simulator/world/sim-cluster.js';
import { SimWorld } from '../simulator/world/sim-world.js';

export const MEMORY_BYTES: number = 4 * 2 ** 20;
export const ELEMENT: string = 'x'.repeat(2000);

/** Three simulated nodes with little memory, and a Redis connection to one of them. */
export interface SmallCluster {
  /** Sends commands in one piece, and returns the first lines of their replies. */
  send(commands: readonly string[][]): Promise<string[]>;
  run(...words: string[]): Promise<string>;
  pass(ms: number): Promise<void>;
  /** Pushes 20 kB at a time to a list, up to `bytes` or the first error. Returns the last reply. */
  push(key: string, bytes: number): Promise<string>;
  /** How many of the keys exist. */
  present(keys: readonly string[]): Promise<number>;
  /** The bytes of pages on the node that has most. */
  pageBytes(): number;
  /** The most memory that any node used after a reply. */
  readonly seen: { readonly peakBytes: number };
}

export function smallCluster(seed: number, options: Partial<SimClusterOptions>): SmallCluster {
  const world = new SimWorld(seed);
  const sizes = { segmentBytes: 256 * 1024, valueBytesMax: 16 * 1024, memoryBytesMax: MEMORY_BYTES };
  const cluster = new SimCluster(world, { nodes: 3, redis: true, ...sizes, ...options });
  cluster.start();
  cluster.awaitReady();
  const redis = new RedisConnection(world.createPorts('client'), 'n1');
  world.runUntil(() => redis.isReady, world.nowMs + 1000);
  const stores = cluster.names.flatMap((name) => cluster.node(name).store ?? []);
  const most = (of: (store: (typeof stores)[0]) => number): number => Math.max(...stores.map(of));
  const seen = { peakBytes: 0 };
  const send = async (commands: readonly string[][]): Promise<string[]> => {
    const replies: string[] = [];
    const answered = new Promise<void>((resolve) =>
      redis.send(commands, (at, reply = '') => {
        replies.push(reply.split('\r\n')[0]);
        if (at === commands.length - 1) resolve();
      }),
    );
    await world.settle(answered, world.nowMs + 60_000);
    seen.peakBytes = Math.max(
      seen.peakBytes,
      most((store) => store.accountedBytes),
    );
    return replies;
  };
  const run = async (...words: string[]): Promise<string> => (await send([words]))[0];
  const pass = (ms: number): Promise<void> =>
    world.settle(new Promise((resolve) => world.at(world.nowMs + ms, resolve)), world.nowMs + ms + 1);
  const push = async (key: string, bytes: number): Promise<string> => {
    let reply = '';
    for (let left = bytes; left > 0 && !reply.startsWith('-'); left -= 10 * ELEMENT.length)
      reply = await run('RPUSH', key, ...new Array(10).fill(ELEMENT));
    return reply;
  };
  const present = async (keys: readonly string[]): Promise<number> => Number((await run('EXISTS', ...keys)).slice(1));
  return { send, run, pass, push, present, seen, pageBytes: () => most((store) => store.pages.recordBytes) };
}

export function names(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}-${index}`);
}

/** Fills the memory with one list, and pops all of it. */
export async function checkFillAndDrain(t: ExecutionContext, eviction: 'reject' | 'lru'): Promise<void> {
  // Otherwise pops would count as long commands, whose pages stay pinned for five seconds.
  const { run, send, push, pass, seen, pageBytes } = smallCluster(1, { eviction, hasUsualFuel: true });
  t.regex(await push('queue', 2 * MEMORY_BYTES), /^-OOM /);
  const length = Number((await run('LLEN', 'queue')).slice(1));
  t.true(length * ELEMENT.length > 0.7 * MEMORY_BYTES, `${length} elements`);
  await pass(1000);
  t.regex(await push('queue', 2 * MEMORY_BYTES), /^-OOM /);
  const popped: string[] = [];
  for (let at = 0; at < 20; at++) popped.push(await run('LPOP', 'queue'));
  while (!popped.includes('$-1') && !popped.at(-1)?.startsWith('-'))
    popped.push(...(await send(new Array(100).fill(['LPOP', 'queue']))));
  t.deepEqual([...new Set(popped)], [`$${ELEMENT.length}`, '$-1']);
  t.true(popped.indexOf('$-1') >= length);
  t.true(seen.peakBytes < 1.1 * MEMORY_BYTES, `${seen.peakBytes} bytes`);
  // The last reply has waited for only two of the three replicas.
  await pass(10);
  t.is(pageBytes(), 0);
  t.regex(await push('queue', MEMORY_BYTES / 2), /^:/);
}
