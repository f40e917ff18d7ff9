import { encodeKeyChange, Opcode, Removal, textBytes } from '@memdb/protocol';
import test from 'ava';
import { allowedKeyCountOvershoot } from '../../src/model/limits.js';
import { SpaceStage } from '../collections/space-stage.js';
import { NEIGHBOUR } from '../harness/simulator/actors/tenancy.js';

test('no operation on the key of a space replaces, deletes or expires it', async (t) => {
  const stage = new SpaceStage();
  await stage.write('s', 'set a 1');
  const change = (kind: 'keep' | 'remove') =>
    encodeKeyChange({
      condition: { kind: 'present' },
      effect: { kind },
      expiry: { kind: 'at', ms: 1, unlessSet: false },
      tells: 'nothing',
    });
  for (const [opcode, value] of [
    [Opcode.set, textBytes('v')],
    [Opcode.delete, undefined],
    [Opcode.change, change('keep')],
    [Opcode.change, change('remove')],
  ] as const)
    t.like((await stage.request(opcode, 's', value)).error, { code: 'wrong-type', outcome: 'not-applied' });
  t.like((await stage.request(Opcode.get, 's')).error, { code: 'wrong-type' });
  t.deepEqual(await stage.read('s', 'get a', 'memdb.size'), ['1', [1, 2, 0]]);
});

test('Redis clients get WRONGTYPE for a space, and their listings go on', async (t) => {
  const stage = new SpaceStage();
  await stage.write('s', 'set a 1');
  await stage.call('n1', ['SET', 'string', 'v'], ['HSET', 'hash', 'f', 'v']);
  const refused = [
    'GET s;SET s v;SET s v KEEPTTL;MSET s v;DEL s;UNLINK s;GETDEL s;EXPIRE s 1;INCR s;DUMP s',
    'HSET s f v;HGETALL s;LPUSH s v;SORT s;RENAME s other;RENAME string s;RENAME hash s;COPY s other',
    'COPY hash s REPLACE;MOVE s 1',
  ].flatMap((lines) => lines.split(';').map((line) => line.split(' ')));
  for (const script of ['', 'for n = 1, 5e6 do end'])
    refused.push(['EVAL', `${script} return redis.call('del', KEYS[1])`, '1', 's']);
  for (const words of refused) t.regex(`${await stage.call('n2', words)}`, /^-WRONGTYPE/, words.join(' '));
  t.deepEqual(await stage.call('n2', ['TYPE', 's'], ['EXISTS', 's', 'string', 'hash'], ['TTL', 's'], ['DBSIZE']), [
    '+space\r\n',
    ':3\r\n',
    ':-1\r\n',
    ':3\r\n',
  ]);
  t.deepEqual(await stage.call('n2', ['SCAN', '0', 'TYPE', 'space']), ['*2\r\n$1\r\n0\r\n*1\r\n$1\r\ns\r\n']);
  t.deepEqual(await stage.read('s', 'get a', 'memdb.size'), ['1', [1, 2, 0]]);
});

for (const flush of ['FLUSHDB', 'FLUSHALL'])
  test(`${flush} ends a space`, async (t) => {
    const stage = new SpaceStage();
    await stage.write('s', 'set a 1');
    t.deepEqual(await stage.call('n2', [flush], ['DBSIZE']), ['+OK\r\n', ':0\r\n']);
    t.deepEqual(await stage.read('s', 'get a'), [null]);
  });

test('the removal of its application ends a space', async (t) => {
  const stage = new SpaceStage({ nodes: 1 });
  const node = stage.cluster.node('n1');
  const submit = (revision: number, removal: number) =>
    node.reconfigurer?.submit(
      {
        kind: 'application',
        revision,
        name: NEIGHBOUR.name,
        next: { ...NEIGHBOUR, removal, salts: removal === Removal.none ? NEIGHBOUR.salts : [] },
      },
      false,
    );
  submit(0, Removal.none);
  await stage.until(() => node.topology?.applications?.revision === 1);
  await stage.write(`${NEIGHBOUR.name}:s`, 'set a 1');
  t.is(stage.store().census.spaces, 1);
  submit(1, Removal.none + 1);
  await stage.until(() => stage.store().census.spaces === 0);
});

test('a node that evicts any key spares spaces, and refuses new keys once it has only those', async (t) => {
  const stage = new SpaceStage({ nodes: 1, eviction: 'allkeys-lru', entriesMax: 10 });
  for (let at = 0; at < 5; at++) await stage.write(`s${at}`, 'set a 1');
  await stage.call('n1', ...Array.from({ length: 60 }, (_, at) => ['HSET', `h${at}`, 'f', 'v']));
  await stage.pass(1000);
  t.is(stage.store().census.spaces, 5);
  t.is(stage.store().candidates.keys, stage.store().keys - 5);
  let result: unknown;
  for (let at = 5; at <= 11 + allowedKeyCountOvershoot(10) && typeof result !== 'string'; at++)
    result = await stage.write(`s${at}`, 'set a 1');
  t.regex(`${result}`, /^memory-full: storage.max_entries/);
  t.deepEqual(await stage.read('s0', 'get a'), ['1']);
});
