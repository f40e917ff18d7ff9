import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '@memdb/client';
import { Redis } from 'ioredis';
import type { Context } from '../context.js';
import { redisPassword } from '../generators/redis-opening.js';
import { isReady, type MemdbPeer, withMemdb } from '../peers/memdb.js';
import { aligned } from '../report.js';
import { Saboteur } from '../saboteur.js';
import { LOSSES } from './lost-node.js';

const [CALLERS, FILLERS, WARM_MS, FAULT_MS, RETURN_MS, REDIS_PAUSE_MS] = [64, 500, 3000, 2500, 4000, 10];
const FIRST_ATOMIC_DATABASE = 16;

/** The calls of one kind of client. */
class Tally {
  longestMs = 0;
  failed = 0;

  async time(call: Promise<unknown>): Promise<void> {
    const beganMs = performance.now();
    await call.catch(() => this.failed++);
    this.longestMs = Math.max(this.longestMs, performance.now() - beganMs);
  }

  /** Returns the figures, and begins anew. */
  take(): string {
    const text = `${Math.round(this.longestMs)}${this.failed === 0 ? '' : `, ${this.failed} failed`}`;
    this.longestMs = this.failed = 0;
    return text;
  }
}

/** Callers at full speed use many serial keys, while the first replica is lost in each way, and returns. */
export function measureBusyLosses(context: Context): Promise<void> {
  const saboteur = new Saboteur(context.children);
  const keys = context.options.keys as number;
  return withMemdb(context.children, { durability: 'sync', nodes: 3, profileDirectory: undefined }, async (nodes) => {
    const db = await connect(nodes.url);
    let next = 0;
    await repeatBy(FILLERS, () => next < keys && db.cas(`serial:${next++}`, undefined, 'v', { timeoutMs: 30_000 }));
    const { address } = db.topology?.nodes.find(({ number }) => number === db.topology?.owners[0][0]) ?? {};
    const first = nodes.ports.findIndex((port) => address?.endsWith(`:${port}`));
    const machine = { pids: [nodes.pids[first]], ports: [nodes.ports[first]] };
    const mend = (): void => saboteur.cause({});
    const losses: readonly (readonly [title: string, cause: () => unknown, mend: () => unknown])[] = [
      ['frozen', () => LOSSES.freeze.cause(machine, saboteur), () => process.kill(nodes.pids[first], 'SIGCONT')],
      ['cut off', () => LOSSES.cut.cause(machine, saboteur), mend],
      ['its disk hangs', () => saboteur.cause({ hungDisk: first }), mend],
      [
        'killed',
        () => process.kill(nodes.pids[first], 'SIGKILL'),
        () => nodes.launch(first).untilReady(() => isReady(nodes.httpPorts[first])),
      ],
    ];
    const lines = [[`longest call among ${keys} serial keys, ms`, 'MemDB', 'Redis', 'as it returns', 'Redis']];
    for (const [at, [title, ...steps]] of losses.entries()) {
      const redis = await redisBeside(nodes, first, FIRST_ATOMIC_DATABASE + at);
      lines.push([title, ...(await observe(db, redis, keys, steps))]);
      context.progress(lines.at(-1)?.join('; ') as string);
    }
    context.notes.push(...aligned(lines));
    await db.close();
  });
}

/** Makes `proposer` open an atomic database, and returns a connection to that database at another node. */
async function redisBeside({ redisPorts, credentials }: MemdbPeer, proposer: number, db: number): Promise<Redis> {
  const [opener, redis] = [proposer, (proposer + 1) % 3].map(
    (at) => new Redis({ port: redisPorts[at], password: redisPassword(credentials), db }),
  );
  await opener.incr('count');
  opener.disconnect();
  return redis;
}

async function observe(
  db: Client,
  redis: Redis,
  keys: number,
  [cause, mend]: readonly (() => unknown)[],
): Promise<string[]> {
  const tallies = [new Tally(), new Tally()];
  const [own, ofRedis] = tallies;
  const any = (): number => Math.floor(Math.random() * keys);
  const call = (caller: number): Promise<unknown> =>
    caller % 2 === 0 ? db.set(`plain:${any() % 10_000}`, 'v') : db.cas(`serial:${any()}`, 'v', 'v');
  let isOn = true;
  const callers = [
    repeatBy(CALLERS, (caller) => isOn && own.time(call(caller))),
    repeatBy(1, () => isOn && ofRedis.time(redis.incr('count')).then(() => sleep(REDIS_PAUSE_MS))),
  ];
  await sleep(WARM_MS);
  for (const tally of tallies) tally.take();
  await cause();
  await sleep(FAULT_MS);
  const whileAway = tallies.map((tally) => tally.take());
  await mend();
  await sleep(RETURN_MS);
  isOn = false;
  await Promise.all(callers);
  redis.disconnect();
  return [...whileAway, ...tallies.map((tally) => tally.take())];
}

/** Each caller goes on until `call` returns false. */
function repeatBy(callers: number, call: (caller: number) => false | Promise<unknown>): Promise<unknown> {
  const repeat = async (_: unknown, caller: number): Promise<void> => {
    for (let made = call(caller); made !== false; made = call(caller)) await made;
  };
  return Promise.all(Array.from({ length: callers }, repeat));
}
