import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { CommandTemplate, replyEnd } from '../../bench/generators/command-template.js';
import { Generator } from '../../bench/generators/generator.js';
import type { LoadJob } from '../../bench/generators/jobs.js';
import { keyText } from '../../bench/generators/key-space.js';
import { FRESH, integer, KEY, NIL, OK, type Reply, read, repeat, value, write } from '../../bench/generators/load.js';
import { MemdbOpening } from '../../bench/generators/memdb-opening.js';
import { memdbSerialWire } from '../../bench/generators/memdb-serial-wire.js';
import { memdbWire } from '../../bench/generators/memdb-wire.js';
import { PipelineGenerator } from '../../bench/generators/pipeline-generator.js';
import { redisPassword } from '../../bench/generators/redis-opening.js';
import { WORKLOADS } from '../../bench/rows/workload-loads.js';
import { RealNode } from '../harness/support/real-node.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const CREDENTIALS = { keyId: TEST_KEYS.client.id, secret: Buffer.from(TEST_KEYS.client.secret).toString('base64url') };

async function generatorAt(t: ExecutionContext, port: number, connections: number, password?: string) {
  const generator = new PipelineGenerator(password);
  t.teardown(async () => void (await generator.run({ kind: 'disconnect' })));
  await generator.run({ kind: 'connect', ports: [port], connections });
  return (load: LoadJob['load'], actions: number, more: Partial<LoadJob> = {}) =>
    generator.run({ kind: 'load', load, depth: 4, firstAction: 0, actions, serverPids: [], ...more });
}

async function generatorAtNode(t: ExecutionContext) {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  return await generatorAt(t, node.redisPort, 3, redisPassword(CREDENTIALS));
}

for (const [name, workload] of Object.entries(WORKLOADS)) {
  test(`bench: a node gives the replies that the load generator expects in the workload ${name}`, async (t) => {
    const run = await generatorAtNode(t);
    if (workload.fill !== undefined) await run(repeat(FRESH, ...workload.fill.commands), 10);
    const keys = 'count' in workload.keys ? { ...workload.keys, count: 10 } : workload.keys;
    const result = await run({ ...workload, keys }, 50);
    t.is(result?.operations, 50 * workload.actions[0].commands.length);
  });
}

test('bench: prebuilt compare-and-set requests succeed only on keys that hold their value', async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  const [plain, serial] = [memdbWire, memdbSerialWire].map(
    (wire) => new Generator(wire(() => new MemdbOpening(CREDENTIALS))),
  );
  for (const generator of [plain, serial]) {
    t.teardown(async () => void (await generator.run({ kind: 'disconnect' })));
    await generator.run({ kind: 'connect', ports: [node.node.address.port], connections: 2 });
  }
  await plain.run({ kind: 'fill', first: 0, count: 7, depth: 1 });
  await t.throwsAsync(serial.run({ kind: 'fill', first: 0, count: 10, depth: 1 }), {
    message: '3 of 10 values were not stored',
  });
});

test('bench: an error reply fails the run, with a message that quotes the command and the reply', async (t) => {
  const run = await generatorAtNode(t);
  const load = repeat(FRESH, write(['SET', KEY, 'text'], OK), write(['INCR', KEY], integer(1)));
  await t.throwsAsync(run(load, 1), { message: /^INCR \(key:0+\) was answered "-ERR value is not an integer/ });
});

test('bench: the key order "fresh" never repeats a key across runs, while "sliding" reuses keys', async (t) => {
  const run = await generatorAtNode(t);
  const fresh = repeat(FRESH, write(['INCR', KEY], integer(1)));
  await run(fresh, 20);
  await run(fresh, 20, { firstAction: undefined });
  await run(repeat({ order: 'sliding', count: 1, hits: 4 }, write(['INCR', KEY], integer(2, 5))), 160);
  const result = await run(repeat(FRESH, read(['GET', KEY], { kind: 'exact', text: '$1\r\n5\r\n' })), 40);
  t.is(result?.operations, 40);
});

test('bench: WAITAOF is sent after each pipeline with writes, and is not counted as an operation', async (t) => {
  const replies: Record<string, string> = { PING: '+PONG', GET: '$-1', SET: '+OK', WAITAOF: '*2\r\n:1\r\n:2' };
  const pipelines: string[] = [];
  const server = createServer((socket) => {
    socket.on('data', (bytes) => {
      const names = bytes.toString().match(/[A-Z]+/g) ?? [];
      pipelines.push(names.join(' '));
      socket.write(names.map((name) => `${replies[name]}\r\n`).join(''));
    });
  }).listen(0, '127.0.0.1');
  t.teardown(() => void server.close());
  await once(server, 'listening');
  const run = await generatorAt(t, (server.address() as AddressInfo).port, 1);
  const load = repeat(FRESH, read(['GET', KEY], NIL), write(['SET', KEY, '1'], OK));
  const result = await run(load, 3, { depth: 2, waitsForDisks: true });
  t.deepEqual(pipelines, ['PING', 'GET GET', 'SET SET WAITAOF', 'GET', 'SET WAITAOF']);
  t.is(result?.operations, 6);
});

test('bench: the load generator accepts only the expected reply, and only once it is complete', (t) => {
  const cases: [Reply, right: string, ...wrong: string[]][] = [
    [OK, '+OK', '$-1', '-OOM'],
    [NIL, '$-1', '+OK'],
    [integer(1, 20), ':12', ':0', ':21', ':-12', '+12'],
    [value(18), `$18\r\n${keyText(7)}\r\n`, `$18\r\n${keyText(8)}ab`, `$16\r\n${keyText(7)}`, '$-1'],
    [{ kind: 'synced' }, '*2\r\n:1\r\n:1', '*2\r\n:1\r\n:0', '*2\r\n:0\r\n:2'],
  ];
  for (const [reply, ...texts] of cases) {
    const template = new CommandTemplate(read(['ANY'], reply));
    for (const [index, text] of texts.entries()) {
      const bytes = Buffer.from(`${text}\r\n`);
      t.is(template.accepts(bytes, 0, 7), index === 0, text);
      for (let end = 0; end <= bytes.length; end++) t.is(replyEnd(bytes, 0, end), end === bytes.length ? end : -1);
    }
  }
});
