import { Opcode, PIN_MS } from '@memdb/protocol';
import test from 'ava';
import { PINS_MAX } from '../../../src/serial/collections/space-pins.js';
import { SpaceStage } from '../../collections/spaces/space-stage.js';

const KEYS = Array.from({ length: 300 }, (_, at) => `k${at}`);
const fill = (value: string) => ['mset', ...KEYS.flatMap((key) => [key, value.repeat(100)])];

/** Pins the space, and logs in at the node that has the pin. */
async function pin(stage: SpaceStage, space = 'acme') {
  const [[, , node, id]] = (await stage.read(space, 'memdb.pin')) as number[][];
  const name = stage.cluster.members.find((one) => stage.cluster.node(one).replication?.self === node) as string;
  stage.login(name);
  const read = (...lines: (string | string[])[]) =>
    stage.commands(Opcode.spacePinned, space, [`memdb.at ${id}`, ...lines]);
  const { pins } = stage.cluster.node(name).replication?.serial.coordinator.options.commands ?? {};
  return { id, read, pins, store: stage.store(name) };
}

for (const hasUsualFuel of [true, false])
  test(`a pin shows its moment after the space was rewritten and dropped, and frees its pages at the end (${hasUsualFuel})`, async (t) => {
    const stage = new SpaceStage({ hasUsualFuel });
    await stage.write('acme', fill('a'), 'set short 1 px 1000');
    const { id, read, store } = await pin(stage);
    await stage.write('acme', fill('b'));
    await stage.write('acme', 'memdb.drop');
    await stage.pass(10_000);
    t.deepEqual(await read('get short', ['mget', ...KEYS]), ['OK', '1', KEYS.map(() => 'a'.repeat(100))]);
    t.regex(`${await read('set k1 c')}`, /may write/);
    t.regex(`${await stage.commands(Opcode.spacePinned, 'other', [`memdb.at ${id}`, 'get k1'])}`, /^snapshot-lost/);
    await stage.commands(Opcode.spacePinned, 'acme', [`memdb.at ${id} end`]);
    t.regex(`${await read('get k1')}`, /^snapshot-lost/);
    await stage.until(() => store.pages.count === 0);
  });

test('a pin behind a write of its round shows that write', async (t) => {
  const stage = new SpaceStage();
  await stage.write('acme', fill('a'));
  const [, , { read }] = await Promise.all([
    stage.write('acme', 'set k1 b'),
    stage.write('acme', 'set k2 b'),
    pin(stage),
  ]);
  t.deepEqual(await read('mget k1 k2'), ['OK', ['b', 'b']]);
});

test('a pin ends when it is not renewed, and after five minutes anyway', async (t) => {
  const stage = new SpaceStage();
  await stage.write('acme', fill('a'));
  const [idle, used] = [await pin(stage), await pin(stage)];
  const untilMs = stage.world.nowMs + PIN_MS.most;
  for (; stage.world.nowMs < untilMs; await stage.pass(PIN_MS.idle - 1000)) t.deepEqual(await used.read(), ['OK']);
  t.regex(`${await idle.read()}`, /^snapshot-lost/);
  t.regex(`${await used.read()}`, /^snapshot-lost/);
  t.is(used.store.erasure.readers.size, 0);
});

test('the number of pins is bounded', async (t) => {
  const stage = new SpaceStage();
  await stage.write('acme', 'set k 1');
  const replies = await Promise.all(Array.from({ length: PINS_MAX + 5 }, () => stage.read('acme', 'memdb.pin')));
  t.is(replies.filter(([reply]) => (reply as unknown[]).length === 2).length, 5);
});
