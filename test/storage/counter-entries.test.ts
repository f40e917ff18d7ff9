import {
  CounterEntryList,
  decodeReplicaPage,
  Namespace,
  type ReplicaPage,
  ScanReach,
  scanPosition,
} from '@memdb/protocol';
import test from 'ava';
import { ScanPages } from '../../src/keys/scan-pages.js';
import { RecordKind } from '../../src/model/record.js';
import { Turn } from '../../src/ports/turn.js';
import { CounterStore } from '../harness/simulator/checks/counter-store.js';
import { flipInMemory, places, unlessEnded } from '../harness/simulator/faults/flip-bits.js';
import { bytesOf, viewOf } from '../harness/support/storage-world.js';

const GENERATION_SECOND = 2 ** 20 + 1;

test('a counter and a key stay separate, even with the same name or the same bytes and hash', (t) => {
  const store = new CounterStore(1, 1);
  store.add('hits', 5n);
  t.is(store.world.get('hits'), undefined);
  store.world.set('hits', 'value', 9);
  store.add('hits', 1n);
  t.is(store.value('hits'), 6n);
  t.is(store.world.get('hits'), 'value');
  t.like(store.world.store.stats(), { keys: 1, entries: 1 });
  // A key that is, byte for byte, the key of the entry's record, hashed alike.
  const [entry] = places(store.world.store).filter(({ key }) => key !== 'hits');
  const { segment, offset } = entry;
  const record = segment.bytes.slice(offset + 24, offset + 24 + 14);
  const hash = store.hashOf('hits');
  const same = viewOf(record);
  t.false(store.world.store.lookup(hash, same, 0, record.length));
  store.world.store.append(RecordKind.value, 20, 1, hash, record, 0, record.length, record, 0, 4, 0);
  t.true(store.world.store.lookup(hash, same, 0, record.length));
  t.is(store.world.store.found.kind, RecordKind.value);
  t.is(store.value('hits'), 6n);
  const window = store.world.store.scanWindow;
  let keys = 0;
  let all = 0;
  for (let partition = 0; partition < 4; partition++) {
    window.collect(partition, 0, new Uint8Array(0), new Uint8Array(0), Namespace.key);
    keys += window.count;
    window.collect(partition, 0, new Uint8Array(0), new Uint8Array(0), undefined);
    all += window.count;
  }
  t.deepEqual([keys, all], [2, 3]);
});

test('after a crash a node keeps adding to the counter entry that it recovers from its log', (t) => {
  for (const powerLoss of [false, true]) {
    const store = new CounterStore(2, 7);
    for (let round = 0; round < 30; round++) store.add('hits', -2n);
    store.world.settle();
    store.restart(powerLoss);
    t.deepEqual(store.entries('hits'), ['7/0 @30 +0 -60']);
    store.clock = 100;
    store.add('hits', 1n);
    t.deepEqual(store.entries('hits'), ['7/0 @101 +1 -60']);
    t.is(store.world.store.stats().entries, 1);
  }
});

test('outdated counter totals from a peer are ignored without an error, since the newer totals include them', (t) => {
  const from = new CounterStore(3, 1);
  const to = new CounterStore(4, 2);
  from.add('hits', 1n);
  from.add('hits', 1n);
  t.is(to.catchUp(from), 0);
  t.is(to.catchUp(from), 0);
  t.deepEqual(to.entries('hits'), ['1/0 @2 +2 -0']);
});

test('after dropping a partition a node starts new counter entries instead of reusing old ones, even after a crash', (t) => {
  const store = new CounterStore(7, 1);
  const peer = new CounterStore(8, 2);
  store.add('hits', 10n);
  peer.catchUp(store);
  store.world.settle();
  store.world.store.dropPartition(store.partitionOf('hits'), () => {});
  store.world.run(100);
  t.is(store.value('hits'), 0n);
  store.world.settle();
  store.restart(true);
  t.is(store.value('hits'), 0n);
  // Incremented before the peer's entries have come back.
  store.clock = 50;
  store.add('hits', 1n);
  store.catchUp(peer);
  peer.catchUp(store);
  const whole = ['1/0 @1 +10 -0', `1/${GENERATION_SECOND} @51 +1 -0`];
  t.deepEqual(store.entries('hits'), whole);
  t.deepEqual(peer.entries('hits'), whole);
});

test('a node starts a new counter entry when a peer shows that it has lost updates of its old one', (t) => {
  const first = new CounterStore(9, 1);
  const peer = new CounterStore(10, 2);
  first.add('hits', 10n);
  peer.catchUp(first);
  // A log without the entry, as after a restore from an old backup.
  const second = new CounterStore(11, 1);
  second.catchUp(peer);
  second.clock = 70;
  second.add('hits', 1n);
  t.deepEqual(second.entries('hits'), ['1/0 @1 +10 -0', `1/${GENERATION_SECOND} @71 +1 -0`]);
  // The new generation is logged before the entry.
  const cursor = second.world.store.logCursor(0);
  const kinds: number[] = [];
  while (cursor.next()) kinds.push(cursor.kind);
  t.deepEqual(kinds, [RecordKind.meta, RecordKind.counterEntry, RecordKind.counterEntry]);
  second.world.settle();
  second.restart(false);
  second.add('hits', 1n);
  t.deepEqual(second.entries('hits').length, 2);
});

test('reading a counter entry that is damaged in memory stops the node', (t) => {
  for (const byte of [8, 20, 21, 38, 50]) {
    const store = new CounterStore(12, 1);
    store.add('hits', 3n);
    store.world.settle();
    flipInMemory(places(store.world.store)[0], byte, 4);
    t.is(
      unlessEnded(() => store.value('hits')),
      'ended',
      `byte ${byte}`,
    );
  }
});

test('a flipped bit in the stamp of a counter entry is reported as memory damage, not as conflicting sums', (t) => {
  const one = new CounterStore(17, 1);
  const peer = new CounterStore(18, 2);
  one.add('hits', 3n);
  peer.catchUp(one);
  peer.world.settle();
  // Far above all others.
  flipInMemory(places(peer.world.store)[0], 21, 4);
  one.add('hits', 4n);
  t.is(
    unlessEnded(() => peer.catchUp(one)),
    'ended',
  );
});

test('contradictory states of one counter entry stop the node before anything is stored', (t) => {
  for (const [left, right] of [
    [5n, 4n],
    [5n, -5n],
  ]) {
    const one = new CounterStore(13, 1);
    const other = new CounterStore(14, 1);
    const peer = new CounterStore(15, 2);
    one.add('hits', left);
    other.clock = 1;
    other.add('hits', right);
    peer.catchUp(one);
    const before = peer.world.store.lastLsn;
    t.throws(() => peer.catchUp(other), { message: /do not follow each other/ });
    t.is(peer.world.store.lastLsn, before);
  }
});

test('compaction keeps only the newest state of each counter entry', (t) => {
  const store = new CounterStore(16, 1);
  const names = Array.from({ length: 20 }, (_, index) => `counter ${index}`);
  for (let round = 0; round < 400; round++) {
    for (const name of names) store.add(name, 1n);
    store.world.settle();
  }
  store.world.run(5000);
  const { segments } = store.world.store.stats();
  t.true(segments < 4, `${segments} segments`);
  for (const name of names) t.deepEqual(store.value(name), 400n);
  store.restart(false);
  for (const name of names) t.deepEqual(store.value(name), 400n);
});

test('a counter entry is refused if it is malformed or its node did not write it', (t) => {
  const bytes = bytesOf('a name and more, and so on');
  for (const [keyLength, valueLength, node] of [
    [10, 16, 1],
    [12, 15, 1],
    [12, 16, 9],
  ]) {
    const store = new CounterStore(17, 1);
    const peer = new CounterStore(18, 2);
    store.world.store.append(RecordKind.counterEntry, 1, node, 5, bytes, 0, keyLength, bytes, 0, valueLength, 0);
    t.throws(() => peer.catchUp(store), { code: 'bad-run' });
    store.world.settle();
    t.throws(() => store.restart(false), { code: 'unsupported-format' });
  }
});

test('a scan lists a counter once even if its entries overflow the scan window, and lists the later ones', (t) => {
  const store = new CounterStore(17, 1, { partitions: 1 });
  const list = new CounterEntryList();
  for (let node = 1; node <= 2000; node++) list.push(node, 0, node, 0, 1, 0, 0);
  const name = bytesOf('hits');
  for (let index = 0; index < list.count; index++) {
    store.world.untilAdmitted(store.world.store.entries.entryRecordBytes(name.length), RecordKind.counterEntry);
    store.world.store.entries.merge(store.hashOf('hits'), name, 0, name.length, list, index);
  }
  const others = Array.from({ length: 20 }, (_, index) => `counter ${index}`);
  for (const other of others) store.add(other, 1n);
  store.world.set('key', 'x', 1, 1);

  const { timers, clock } = store.world.world.createPorts('scanner');
  const pages = new ScanPages(store.world.store.scanWindow, timers, new Turn(timers, clock));
  const found: string[] = [];
  let place = { partition: 0, position: 0, after: bytesOf('') };
  for (let isEnd = false; !isEnd;) {
    let page: ReplicaPage | undefined;
    pages.buildPage(Namespace.counter, place, bytesOf(''), (body) => {
      page = decodeReplicaPage(body, viewOf(body), 0, body.length);
    });
    store.world.world.runUntil(() => page !== undefined, store.world.world.nowMs + 1000);
    if (page === undefined) throw new Error('the page was never made');
    const { reach, position, entries } = page;
    found.push(...entries.map(({ key }) => Buffer.from(key).toString()));
    const last = found.at(-1) ?? '';
    isEnd = reach === ScanReach.end;
    place =
      reach === ScanReach.position
        ? { partition: 0, position, after: bytesOf('') }
        : { partition: 0, position: scanPosition(store.hashOf(last)), after: bytesOf(last) };
  }
  t.deepEqual(found.sort(), [...others, 'hits'].sort());
});
