import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import { RealNode, until } from '../../test/harness/support/real-node.js';
import { type Kind, keyOf, keysOfAllKinds } from '../../test/harness/support/restricted-keys.js';
import { encoded, type Words } from '../../test/redis/support/raw-redis.js';

/**
 * What the check of rights costs: the processor's time for a command of a key with prefixes, against that of a key that
 * may do everything. One node without disk or replicas does the least other work, so the share is highest here. The two
 * keys take turns in random order, and the median of their ratios counts. `node dist/bench/micro/rights.js [SECONDS FOR EACH LOAD]`
 */
const SECONDS = Number(process.argv[2] ?? 10);
const BATCH = 200;
const LAST_REPLY = '+PONG\r\n';
const VALUE = 'v'.repeat(100);
const SCRIPT = "redis.call('set', KEYS[1], ARGV[1]) return redis.call('strlen', KEYS[1])";

const LOADS: readonly (readonly [name: string, database: number, command: (key: string) => Words])[] = [
  ['SET', 0, (key) => ['set', key, VALUE]],
  ['GET', 0, (key) => ['get', key]],
  ['INCR', 0, (key) => ['incr', `${key}:n`]],
  ['HSET', 0, (key) => ['hset', `${key}:h`, 'field', VALUE]],
  ['EVAL', 0, (key) => ['eval', SCRIPT, '1', `${key}:s`, VALUE]],
  ['SET', 16, (key) => ['set', key, VALUE]],
  ['EVAL', 16, (key) => ['eval', SCRIPT, '1', key, VALUE]],
];

const pipelineOf = (commands: readonly Words[]): Buffer => Buffer.from([...commands, ['ping']].map(encoded).join(''));

/** Resolves with the replies once the last has arrived. */
function send(socket: Socket, pipeline: Buffer): Promise<string> {
  return new Promise((resolve) => {
    let replies = '';
    const onData = (text: string): void => {
      replies += text;
      if (!text.endsWith(LAST_REPLY) && !replies.endsWith(LAST_REPLY)) return;
      socket.off('data', onData);
      resolve(replies);
    };
    socket.on('data', onData).write(pipeline);
  });
}

async function open(port: number, kind: Kind, database: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').setNoDelay().setEncoding('latin1');
  await once(socket, 'connect');
  await send(
    socket,
    pipelineOf([
      ['auth', kind, redisPassword(keyOf(kind).secret)],
      ['select', `${database}`],
    ]),
  );
  return socket;
}

async function microsecondsEach(socket: Socket, pipeline: Buffer): Promise<number> {
  const before = process.cpuUsage();
  await send(socket, pipeline);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / BATCH;
}

const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1];

const keys = keysOfAllKinds({ shop: { read: ['catalog:', 'prices:'], write: ['cart:', 'shop:'], databases: [0, 16] } });
const node = await RealNode.start({}, undefined, { keys });
await until(() => node.node.replication?.sets.format === 3);
console.log('command  database  µs unrestricted  with prefixes');
for (const [name, database, commandOf] of LOADS) {
  const sockets = [await open(node.redisPort, 'full', database), await open(node.redisPort, 'shop', database)];
  const pipeline = pipelineOf(Array.from({ length: BATCH }, (_, at) => commandOf(`shop:${at}`)));
  const error = /^-.*/m.exec(await send(sockets[1], pipeline));
  if (error !== null) throw new Error(`${name} fails: ${error}`);
  const turns: number[][] = [];
  for (const endMs = performance.now() + 1000 * SECONDS; performance.now() < endMs; ) {
    const turn = [0, 0];
    for (const at of Math.random() < 0.5 ? [0, 1] : [1, 0]) turn[at] = await microsecondsEach(sockets[at], pipeline);
    turns.push(turn);
  }
  const percent = 100 * (median(turns.map(([full, restricted]) => restricted / full)) - 1);
  const full = median(turns.map(([one]) => one)).toFixed(2);
  console.log(
    `${name.padEnd(9)}${`${database}`.padEnd(10)}${full.padEnd(17)}${percent < 0 ? '' : '+'}${percent.toFixed(1)} %`,
  );
  for (const socket of sockets) socket.destroy();
}
await node.stop();
