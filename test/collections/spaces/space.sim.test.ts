import {
  ABOVE_ALL_NAMES,
  byteText,
  decodeChangeReply,
  decodeRangePage,
  encodeKeyChange,
  encodeRangeRequest,
  type KeyChange,
  Opcode,
  type RangeRequest,
  SerialContent,
  textBytes,
  viewOf,
} from '@memdb/protocol';
import test from 'ava';
import { NEIGHBOUR, tenancyOf } from '../../harness/simulator/actors/tenancy.js';
import { BrokenPromises } from '../../harness/simulator/checks/broken-promise.js';
import { PageCheck } from '../../harness/simulator/checks/check-pages.js';
import { keyOf, keysOfAllKinds } from '../../harness/support/restricted-keys.js';
import { SpaceStage } from './space-stage.js';

const LONG_SCRIPT = 'for n = 1, 5e6 do end';

async function namesIn(stage: SpaceStage, terms: Partial<RangeRequest>): Promise<string[]> {
  const position = terms.isReverse ? ABOVE_ALL_NAMES : '';
  const whole = { database: 0, prefix: '', from: '', to: ABOVE_ALL_NAMES, delimiter: '', limit: 1000, position };
  const request = encodeRangeRequest({ ...whole, isReverse: false, wantsValues: false, ...terms });
  const page = textBytes((await stage.read('s', ['memdb.range', byteText(request)]))[0] as string);
  return decodeRangePage(page, viewOf(page), 0, page.length).rows.map(({ name }) => byteText(name));
}

test('a space holds keys of all types, counts them, and ends with its last key', async (t) => {
  const stage = new SpaceStage();
  t.deepEqual(await stage.write('s', 'mset plan team owner ada', 'hset h f v', 'rpush l a b'), ['OK', 1, 2]);
  stage.login('n2');
  t.deepEqual(await stage.read('s', 'get plan', 'hget h f', 'lrange l 0 -1', 'keys *'), [
    'team',
    'v',
    ['a', 'b'],
    ['h', 'l', 'owner', 'plan'],
  ]);
  t.deepEqual(await stage.read('other', 'get plan', 'memdb.size'), [null, [0, 0, 0]]);
  t.deepEqual(await stage.write('s', 'del h l', 'memdb.size'), [2, [2, 16, 0]]);
  t.regex(`${await stage.read('s', 'scan 0')}`, /a space has no SCAN/);
  await stage.write('s', 'del plan owner');
  t.deepEqual(await stage.call('n1', ['EXISTS', 's']), [':0\r\n']);
});

test('a tenant with five keys and 102 bytes takes at most 280 bytes, and reading an absent one takes none', async (t) => {
  const stage = new SpaceStage();
  const held = (): number => stage.store().liveBytes;
  // The first write also stores a lease of the clock.
  await stage.write('first', 'set a 1');
  await stage.pass(100);
  const before = held();
  await stage.read('tenant:1', 'get plan', 'memdb.versions plan', 'memdb.since 0 plan', 'memdb.size');
  await stage.write('tenant:1', 'del plan', 'memdb.drop', 'memdb.expire px 100');
  t.is(stage.stateOf('tenant:1').content, SerialContent.never);
  t.is(held(), before);
  const pairs = [
    'plan team',
    'owner ada@example.com',
    'balance 100000',
    'usage:requests 1234567',
    'settings {"theme":"dark","fontSize":1234}',
  ];
  await stage.write('tenant:4711', `mset ${pairs.join(' ')}`);
  await stage.pass(100);
  t.deepEqual(await stage.read('tenant:4711', 'memdb.size'), [[5, 102, 0]]);
  t.true(held() - before <= 280, `${held() - before} bytes`);
  t.is(stage.store().pages.count, 0);
});

test('a range of a space goes both ways through a tree of many pages, and leaves out what has expired', async (t) => {
  const stage = new SpaceStage();
  const names = Array.from({ length: 600 }, (_, at) => `row/${`${at}`.padStart(3, '0')}`);
  await stage.write('s', ['mset', ...names.flatMap((name) => [name, 'x'.repeat(30)])], 'set a 1 px 50', 'set z\xff 1');
  await stage.pass(55);
  t.deepEqual(await namesIn(stage, {}), [...names, 'z\xff']);
  t.deepEqual(await namesIn(stage, { prefix: 'row/', isReverse: true, limit: 2 }), ['row/599', 'row/598']);
  t.deepEqual(await namesIn(stage, { from: 'row/299', to: 'row/301' }), ['row/299', 'row/300']);
  t.deepEqual(await namesIn(stage, { delimiter: '/' }), ['row/', 'z\xff']);
  t.deepEqual(await stage.write('s', 'memdb.drop', 'memdb.drop'), [1, 0]);
  await stage.until(() => stage.cluster.names.every((name) => stage.store(name).pages.count === 0));
});

test('a guard holds while its keys have their versions, and no version returns after a drop', async (t) => {
  const stage = new SpaceStage();
  const [, [version]] = (await stage.write('s', 'set a 1', 'memdb.versions a')) as number[][];
  t.deepEqual(await stage.write('s', `memdb.unchanged a ${version} b 0`, 'set b 1'), ['OK']);
  t.deepEqual(await stage.write('s', `memdb.unchanged a ${version} b 0`, 'set b 2'), []);
  t.deepEqual(await stage.write('s', 'memdb.absent', 'set b 2'), []);
  await stage.write('s', 'memdb.drop');
  t.deepEqual(await stage.write('s', 'memdb.absent', 'set a 2'), ['OK']);
  t.deepEqual(await stage.write('s', `memdb.unchanged a ${version}`, 'set a 3'), []);
});

test('memdb.since knows of writes, deletions and drops since a version of the space', async (t) => {
  const stage = new SpaceStage();
  const since = async (version: number, name: string) =>
    (await stage.read('s', `memdb.since ${version} ${name}`))[0] as number[];
  t.deepEqual(await since(0, 'a'), [0, 1]);
  await stage.write('s', 'mset a 1 b 1 c 1');
  const [snapshot] = await since(0, 'a');
  const unchanged = async (names: string): Promise<string> => {
    let found = '';
    for (const name of names) found += (await since(snapshot, name))[1] === 1 ? name : '';
    return found;
  };
  await stage.write('s', 'set b 2');
  t.is(await unchanged('abcx'), 'acx');
  await stage.write('s', 'del c');
  t.is(await unchanged('abc'), 'a');
  await stage.write('s', 'memdb.drop');
  t.is(await unchanged('abc'), '');
});

test('a space keeps its expiry through writes, loses it with a drop, and ends with it', async (t) => {
  const stage = new SpaceStage();
  const expiry = async () => ((await stage.read('s', 'memdb.size'))[0] as number[])[2];
  t.deepEqual(await stage.write('s', 'memdb.expire px 500', 'set a 1', 'memdb.expire px 500'), [0, 'OK', 1]);
  const atMs = await expiry();
  await stage.write('s', 'set b 1 px 9000', ['eval', `${LONG_SCRIPT} redis.call('set', 'c', 1)`, '0']);
  t.is(await expiry(), atMs);
  t.deepEqual(await stage.write('s', 'memdb.expire', 'memdb.size'), [1, [3, 6, 0]]);
  await stage.write('s', 'memdb.expire px 500', 'memdb.drop', 'set a 2');
  t.is(await expiry(), 0);
  await stage.write('s', 'memdb.expire px 500');
  await stage.pass(510);
  t.deepEqual(await stage.read('s', 'get a'), [null]);
  t.regex(`${await stage.write('s', 'set a 1', 'memdb.expire px 0')}`, /invalid expire time/);
  t.deepEqual(await stage.write('s', 'memdb.expire pxat 5', 'dbsize'), [1, 0]);
});

test('a space keeps its expiry while it is empty, however its last key has gone', async (t) => {
  const stage = new SpaceStage();
  const ways = ['del a', 'pexpire a 50', ['eval', `${LONG_SCRIPT} redis.call('del', 'a')`, '0']];
  for (const way of ways) {
    await stage.write('s', 'set a 1', 'memdb.expire pxat 9000000000000');
    await stage.write('s', way);
    await stage.pass(5000);
    t.deepEqual(await stage.read('s', 'memdb.size'), [[0, 0, 9e12]]);
    t.deepEqual(await stage.write('s', 'set b 1', 'memdb.size', 'del b'), ['OK', [1, 2, 9e12], 1]);
  }
  t.deepEqual(await stage.write('s', 'memdb.drop', 'memdb.size'), [1, [0, 0, 0]]);
  for (const end of ['memdb.expire', 'memdb.expire px 100']) {
    await stage.write('s', 'set a 1', 'memdb.expire px 60000', 'del a');
    t.deepEqual(await stage.write('s', end), [1]);
    await stage.pass(200);
    t.deepEqual(await stage.call('n1', ['EXISTS', 's']), [':0\r\n']);
  }
});

test('in format 9 an empty space has no root, since a replica may not expect one', async (t) => {
  const stage = new SpaceStage({ nodes: 1, formats: new Map([['n1', 9]]) });
  await stage.write('s', 'set a 1', 'memdb.expire px 60000', 'del a');
  t.is(stage.store().census.spaces, 0);
});

test('a small write to a space whose keys have all expired does small work', async (t) => {
  const stage = new SpaceStage({ nodes: 1 });
  // No round of the node's own comes first.
  stage.store().census.expiringCollections.due = function* () {};
  for (let part = 0; part < 10; part++)
    await stage.write('s', ...Array.from({ length: 1000 }, (_, at) => `set k${part}-${at} v px 5000`));
  await stage.write('s', 'memdb.expire px 60000');
  await stage.pass(6000);
  const { work } = stage.cluster.node('n1').replication?.serial.coordinator.options.commands.pages ?? t.fail();
  const before = work.spent;
  t.deepEqual(await stage.write('s', 'set plan pro'), ['OK']);
  t.true(work.spent - before < 400_000, `${work.spent - before} units of fuel`);
  t.deepEqual(await stage.read('s', 'keys plan*', 'keys k9-99*'), [['plan'], []]);
});

test('a change in a long string logs one piece, whatever its length', async (t) => {
  const stage = new SpaceStage({ nodes: 1, valueBytesMax: 2 ** 20, segmentBytes: 2 ** 23 });
  const logged = (): number => stage.store().liveBytes + stage.store().stats().deadBytes;
  await stage.write('s', ['set', 'k', 'x'.repeat(1_000_000)]);
  for (const line of ['setbit k 4000000 1', 'setrange k 77 abc', 'bitfield k set u8 800000 1']) {
    const before = logged();
    await stage.write('s', line);
    t.true(logged() - before < 20_000, `${line}: ${logged() - before} bytes`);
  }
  t.deepEqual(await stage.read('s', 'getrange k 76 80', 'getbit k 4000000', 'strlen k'), ['xabcx', 1, 1_000_000]);
});

test('FLUSHDB does not empty a space, not even from a script', async (t) => {
  const stage = new SpaceStage({ nodes: 1 });
  await stage.write('s', 'set a 1');
  for (const line of ['flushdb', ['eval', "return redis.call('flushdb')", '0']])
    t.regex(`${await stage.write('s', line)}`, /a space has no FLUSHDB/);
  t.deepEqual(await stage.read('s', 'get a'), ['1']);
});

test('an idle space loses its expired keys and fields, and vanishes with the last', async (t) => {
  const stage = new SpaceStage();
  await stage.write('s', 'set a 1 px 100', 'hset h f v', 'hpexpire h 6000 fields 1 f');
  const { stamp, value } = stage.stateOf('s');
  await stage.pass(5000);
  t.true(stage.stateOf('s').stamp.counter > stamp.counter && stage.stateOf('s').value.length < value.length);
  await stage.pass(2000);
  t.is(stage.store().census.spaces, 0);
});

test('a write that fails takes back its keys, their expiries and a drop', async (t) => {
  const stage = new SpaceStage();
  await stage.write('s', 'set a x px 9000', 'hset h f 1', 'memdb.expire px 9000');
  const state = () => stage.read('s', 'memdb.size', 'get a', 'pexpiretime a', 'hgetall h', 'memdb.versions a h');
  const before = await state();
  const writes = '2 persist a 4 hset h g 2 1 memdb.drop 3 set a y 5 memdb.add a 1 0 9';
  t.regex(`${await stage.write('s', `memdb.commit ${writes}`, 'set b 1', 'del b')}`, /not an integer.*\(write 4\)/);
  t.deepEqual(await state(), before);
});

test('a patch of a long string leaves none of the replaced bytes in a page', async (t) => {
  const stage = new SpaceStage({ nodes: 1, valueBytesMax: 2 ** 20, segmentBytes: 2 ** 22 });
  await stage.write('s', ['set', 'k', 'secret'.padEnd(200_000, '.')]);
  t.deepEqual(await stage.write('s', 'setrange k 0 public', 'getrange k 0 6'), [200_000, 'public.']);
  const pages = new PageCheck(new BrokenPromises(stage.world)).checkWhole('n1', stage.store(), 'now');
  t.deepEqual(
    ['secret', 'public'].map((word) => [...pages.values()].some((body) => body.includes(word))),
    [false, true],
  );
});

test('a space refuses to grow beyond 1 GiB, in a thread too, and can still shrink', async (t) => {
  const stage = new SpaceStage({ valueBytesMax: 2 ** 20, segmentBytes: 2 ** 23 });
  // Copies share their pages.
  const copies = Array.from({ length: 1022 }, (_, at) => `copy k k${at}`);
  await stage.write('s', ['set', 'k', 'x'.repeat(2 ** 20)]);
  await stage.write('s', ...copies);
  const [size] = await stage.read('s', 'memdb.size');
  t.is((size as number[])[0], 1023);
  for (const line of ['copy k last', ['eval', `${LONG_SCRIPT} redis.call('copy', 'k', 'last')`, '0']])
    t.regex(`${await stage.write('s', line)}`, /^value-too-large: the space would exceed 1 GiB/);
  t.deepEqual(await stage.read('s', 'memdb.size'), [size]);
  t.deepEqual(await stage.write('s', 'del k0', 'copy k last'), [1, 1]);
});

test('an adopted space has one new version for all its keys, and later writes get higher ones', async (t) => {
  const stage = new SpaceStage();
  const versions = async (space: string) => (await stage.read(space, 'memdb.versions a b'))[0] as number[];
  await stage.write('staging', 'set a 1', ['set', 'long', 'x'.repeat(5000)]);
  await stage.write('staging', 'set b 1 px 60000');
  await stage.write('s', 'mset a 0 old 0');
  const [earlier] = await versions('s');
  const [root, hash] = (await stage.read('staging', 'memdb.root staging'))[0] as string[];
  const adopt = (replaces: number) => ['memdb.adopt', 's', root, `${hash}`, '0', `${replaces}`];
  t.regex(`${await stage.commands(Opcode.execute, 'hash', [adopt(1)])}`, /not what memdb.root has returned/);
  t.deepEqual([await stage.write('s', adopt(0)), await stage.write('s', adopt(1))], [[0], [1]]);
  await stage.write('staging', 'memdb.drop');
  const [a, b] = await versions('s');
  t.true(a === b && a > earlier);
  t.deepEqual(await stage.write('s', 'incr a', 'strlen long', 'exists old'), [2, 5000, 0]);
  const after = await versions('s');
  t.true(after[0] > a && after[1] === b);
});

for (const [where, opcode, key] of [
  ['a space', Opcode.spaceExecute, 's'],
  ['an atomic database', Opcode.execute, '\xffdb\x10'],
] as const) {
  test(`in ${where}, a commit returns its sums, and an add sets an expiry`, async (t) => {
    const stage = new SpaceStage({ nodes: 1 });
    const run = (...lines: string[]) => stage.commands(opcode, key, lines);
    const big = '9007199254740993';
    t.deepEqual(
      await run(`memdb.commit 8 memdb.add a 5 0 9 pxat 9000000000000 nx 3 set x 1 5 memdb.add b ${big} 0 ${big}`),
      [`OK 5 ${big}`],
    );
    t.deepEqual(await run('memdb.add a 1 0 9 px 10 nx', 'memdb.add a 1 0 9', 'pexpiretime a'), [6, 7, 9e12]);
    t.deepEqual(await run('memdb.add a 1 0 9 px 10000', 'pttl a', 'memdb.commit 3 set x 2'), [8, 10_000, 'OK']);
    t.regex(`${await run('memdb.add a 1 0 9 soon')}`, /syntax error/);
  });

  test(`in ${where}, memdb.change is the operation change, with a key's version as its stamp`, async (t) => {
    const stage = new SpaceStage({ nodes: 1 });
    const send = async (name: string, fields: Partial<KeyChange>, ttlMs = 0) => {
      const kept = { condition: { kind: 'none' }, effect: { kind: 'keep' }, expiry: { kind: 'keep' } } as const;
      const word = byteText(encodeKeyChange({ ...kept, tells: 'after', ...fields }));
      return (await stage.commands(opcode, key, [['memdb.change', name, word, `${ttlMs}`]]))[0] as string;
    };
    const change = async (fields: Partial<KeyChange>, ttlMs = 0) => {
      const bytes = textBytes(await send('k', fields, ttlMs));
      const reply = decodeChangeReply(bytes, viewOf(bytes), 0, bytes.length);
      return { ...reply, value: reply.value && byteText(reply.value) };
    };
    const effect = { kind: 'add', amount: 2n, least: 0n, most: 5n, saturates: false } as const;
    const quota = { effect, expiry: { kind: 'at', ms: 0, unlessSet: true } } as const;
    const { stamp: first, expiresAtMs } = await change(quota, 60_000);
    const second = await change(quota, 90_000);
    t.like(second, { applied: true, value: '4', expiresAtMs });
    t.like(await change(quota, 60_000), { applied: false, value: '4', stamp: second.stamp });
    const remove = { effect: { kind: 'remove' }, tells: 'before' } as const;
    t.like(await change({ ...remove, condition: { kind: 'stamp', stamp: first } }), { applied: false });
    t.like(await change({ expiry: { kind: 'never' } }), { applied: true, expiresAtMs: 0 });
    const { stamp } = await change({ effect: { kind: 'append', value: textBytes('x') } });
    t.regex(await send('k', { effect }), /not an integer/);
    t.like(await change({ ...remove, condition: { kind: 'stamp', stamp } }), { applied: true, value: '4x' });
    t.deepEqual(await stage.commands(opcode, key, ['exists k', 'hset h f v']), [0, 1]);
    t.regex(await send('h', { effect }), /^WRONGTYPE/);
    t.regex(`${await stage.commands(opcode, key, ['memdb.change k junk'])}`, /^ERR /);
  });
}

test('a request for a space is refused for another value, and for a reserved name', async (t) => {
  const stage = new SpaceStage({ nodes: 1 });
  await stage.call('n1', ['SET', 'string', 'v'], ['HSET', 'hash', 'f', 'v']);
  for (const key of ['string', 'hash'])
    for (const result of [await stage.read(key, 'get a'), await stage.write(key, 'memdb.drop')])
      t.regex(`${result}`, /^wrong-type: the key with the name of this space holds another value/);
  for (const key of ['\xffdb\x10', '\xffdb\x01key', '\xffdb\x00functions'])
    t.regex(`${await stage.write(key, 'set a 1')}`, /^bad-request: this name is reserved/);
  t.is((await stage.request(Opcode.spaceExecute, 's', Uint8Array.of(255))).error?.code, 'bad-request');
});

test('an application has all names in its spaces, but no other space, and stays within its limit', async (t) => {
  const stage = new SpaceStage({ nodes: 1 });
  const node = stage.cluster.node('n1');
  node.reconfigurer?.submit(
    { kind: 'application', revision: 0, name: NEIGHBOUR.name, next: { ...NEIGHBOUR, limitBytes: 16_384 } },
    false,
  );
  await stage.until(() => node.topology?.applications?.revision === 1);
  await stage.write('foreign', 'set a 1');
  const [foreign] = (await stage.read('foreign', 'memdb.root foreign'))[0] as string[];
  const { key, prefix } = tenancyOf(NEIGHBOUR);
  stage.login('n1', key);
  const own = `${prefix}s`;
  const script = (text: string) => stage.write(own, ['eval', text, '0']);
  t.deepEqual(await script("redis.call('set', 'any', 1) return redis.call('keys', '*')"), [['any']]);
  for (const result of [
    await stage.read('foreign', 'get a'),
    await stage.write(own, 'memdb.long', 'set a 1'),
    await stage.write(own, ['memdb.adopt', own, foreign, '0', '0', '1']),
  ])
    t.regex(`${result}`, /^not-permitted/);
  const [root, hash, , , , seal] = (await stage.read(own, `memdb.root ${own}`))[0] as string[];
  t.deepEqual(await stage.write(`${own}2`, ['memdb.adopt', '', root, `${hash}`, '0', '0', seal]), [1]);
  let result: unknown;
  for (let at = 0; at < 50 && typeof result !== 'string'; at++, await stage.pass(100))
    result = await stage.write(own, ['set', `k${at}`, 'x'.repeat(2000)]);
  t.regex(`${result}`, /^memory-full: .*application/);
  t.deepEqual(await stage.write(own, 'del k0'), [1]);
  t.deepEqual(await stage.write(own, 'memdb.drop'), [1]);
});

test('a script in a space needs the right to its channel, and changes nothing without it', async (t) => {
  const stage = new SpaceStage({ nodes: 1, keysOf: () => keysOfAllKinds() });
  stage.login('n1', keyOf('shop'));
  const publish = (channel: string) =>
    stage.write('shop:s', ['eval', `redis.call('incr', 'any') return redis.call('publish', '${channel}', 1)`, '0']);
  t.deepEqual(await publish('shop:news'), [0]);
  t.regex(`${await publish('other:news')}`, /^NOPERM .*channel/);
  t.deepEqual(await stage.read('shop:s', 'get any'), ['1']);
});
