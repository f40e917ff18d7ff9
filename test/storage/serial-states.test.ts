import {
  type Ballot,
  keyHash,
  Namespace,
  NO_BALLOT,
  operationIdOfStamp,
  packOperations,
  SerialContent,
  SerialVerdict,
  writeCounter,
} from '@memdb/protocol';
import test from 'ava';
import { acceptProposal, hasAccepted, promiseBallot } from '../../src/model/acceptor-rules.js';
import type { RecordRun } from '../../src/storage/peer-record-appender.js';
import { keepState, proposalOf, readState } from '../harness/support/serial-states.js';
import { bytesOf, StorageWorld, viewOf } from '../harness/support/storage-world.js';

const ONE = { partitions: 1 };
const first: Ballot = { counter: 20, node: 1, generation: 4 };
const second: Ballot = { counter: 30, node: 2, generation: 1 };

/** Sends every record of one log to another store, as a peer does. */
function ship(from: StorageWorld, to: StorageWorld, source: RecordRun['source'] = 'relay'): { serial: boolean }[] {
  const refused: { serial: boolean }[] = [];
  const cursor = from.store.logCursor(0);
  while (cursor.next()) {
    const { segment, offset, bytes } = cursor;
    to.untilAdmitted(4096);
    to.store.ingestRun(
      {
        bytes: segment.bytes,
        view: segment.view,
        start: offset,
        end: offset + bytes,
        generation: segment.generation,
        offset,
        source,
        wallMs: 0,
      },
      (_lsn, _counter, _node, serial) => refused.push({ serial }),
    );
  }
  return refused;
}

test('a synced Paxos promise, accepted ballot and value survive a power cut, while unsynced ones may be lost', (t) => {
  const world = new StorageWorld(1, ONE);
  world.set('k', 'plain', 7, 3);
  keepState(world, 'k', promiseBallot(readState(world, 'k'), first));
  world.settle();
  keepState(world, 'k', acceptProposal(readState(world, 'k'), proposalOf(first, 'accepted', second)));
  world.crash({ powerLoss: true });
  world.open();
  t.like(readState(world, 'k'), { promised: first, accepted: NO_BALLOT, content: SerialContent.value });
  t.deepEqual(readState(world, 'k').stamp, { counter: 7, node: 3 });
  t.is(world.get('k'), 'plain');
  keepState(world, 'k', acceptProposal(readState(world, 'k'), proposalOf(first, 'accepted', second)));
  world.settle();
  world.close();
  world.open();
  t.deepEqual(readState(world, 'k'), proposalOf(first, 'accepted', second));
  t.is(world.get('k'), 'accepted');
  t.true(hasAccepted(readState(world, 'k'), first));
});

test('a key with Paxos state refuses non-Paxos writes of any stamp, even if it has only a promise', (t) => {
  const world = new StorageWorld(2, ONE);
  keepState(world, 'bare', promiseBallot(readState(world, 'bare'), first));
  keepState(world, 'k', acceptProposal(readState(world, 'k'), proposalOf(first, 'serial')));
  const peer = new StorageWorld(3, ONE);
  peer.set('bare', 'plain', 900, 2);
  peer.delete('k', 901, 2);
  peer.set('other', 'plain', 902, 2);
  t.deepEqual(ship(peer, world, 'stream'), [{ serial: true }, { serial: true }]);
  t.is(world.get('bare'), undefined);
  t.is(world.get('k'), 'serial');
  t.is(world.get('other'), 'plain');
});

test("a Paxos state relayed by a peer must satisfy the receiver's promise, and the sender's promise is not adopted", (t) => {
  const [from, to] = [new StorageWorld(4, ONE), new StorageWorld(5, ONE)];
  keepState(from, 'k', acceptProposal(readState(from, 'k'), proposalOf(first, 'old', { ...second, counter: 90 })));
  keepState(to, 'k', promiseBallot(readState(to, 'k'), second));
  ship(from, to);
  t.like(readState(to, 'k'), { accepted: NO_BALLOT, promised: second });
  keepState(from, 'k', acceptProposal(readState(from, 'k'), proposalOf({ ...second, counter: 95 }, 'new')));
  ship(from, to);
  t.deepEqual(readState(to, 'k'), proposalOf({ ...second, counter: 95 }, 'new'));
});

test('a key is marked for catch-up only while a local Paxos promise blocks a newer state from a peer', (t) => {
  const [from, to] = [new StorageWorld(14, ONE), new StorageWorld(15, ONE)];
  const { lagging } = to.store;
  keepState(from, 'k', acceptProposal(readState(from, 'k'), proposalOf(first, 'accepted')));
  keepState(to, 'k', promiseBallot(readState(to, 'k'), second));
  ship(from, to);
  ship(from, to);
  const [key, ...others] = lagging.all();
  t.deepEqual(others, []);
  t.like(key, { namespace: Namespace.key, hash: to.hashOf('k'), refused: { accepted: first } });
  t.is(Buffer.from(key.key).toString(), 'k');
  t.true(lagging.removeAndCheckIfStillLagging(key));
  t.is(lagging.size, 0);
  ship(from, to);
  keepState(to, 'k', acceptProposal(readState(to, 'k'), proposalOf(second, 'decided', { ...second, counter: 70 })));
  t.false(lagging.removeAndCheckIfStillLagging([...lagging.all()][0]), 'a round has seen to it');
  ship(from, to);
  t.is(lagging.size, 0, 'what is older is no news');
});

test('refusing a newer non-Paxos write marks a key for catch-up if it has only a promise, but not if it has a lasting value', (t) => {
  const [from, to] = [new StorageWorld(16, ONE), new StorageWorld(17, ONE)];
  const { lagging } = to.store;
  from.set('k', 'newer', 900, 2);
  from.set('accepted', 'plain', 901, 2);
  to.set('k', 'older', 7, 2);
  keepState(to, 'k', promiseBallot(readState(to, 'k'), second));
  keepState(to, 'accepted', acceptProposal(readState(to, 'accepted'), proposalOf(first, 'serial')));
  ship(from, to);
  t.deepEqual(
    [...lagging.all()].map(({ key }) => Buffer.from(key).toString()),
    ['k'],
  );
  ship(to, from);
  t.is(from.store.lagging.size, 0);
});

test('a relayed plain write above the ballot marks a key whose state the other replicas may have purged', (t) => {
  const [from, to] = [new StorageWorld(18, ONE), new StorageWorld(19, ONE)];
  const deletion = { ...proposalOf(first, ''), content: SerialContent.tombstone };
  const states = { deleted: deletion, expiring: { ...proposalOf(first, 'serial'), expiresAtMs: 1 }, older: deletion };
  for (const [key, state] of Object.entries(states)) {
    from.set(key, 'plain', key === 'older' ? 7 : 900, 2);
    keepState(to, key, acceptProposal(readState(to, key), state));
  }
  ship(from, to, 'stream');
  t.is(to.store.lagging.size, 0);
  ship(from, to);
  t.deepEqual(
    [...to.store.lagging.all()].map(({ key }) => Buffer.from(key).toString()),
    ['deleted', 'expiring'],
  );
});

test('a joining replica stores a transferred Paxos state below its promise, but only an Accept counts as its vote', (t) => {
  const [from, to] = [new StorageWorld(6, ONE), new StorageWorld(7, ONE)];
  keepState(from, 'k', acceptProposal(readState(from, 'k'), proposalOf(first, 'chosen')));
  keepState(to, 'k', promiseBallot(readState(to, 'k'), second));
  ship(from, to, 'transfer');
  t.like(readState(to, 'k'), { accepted: first, promised: second, isVote: false });
  t.is(world(to), 'chosen');
  t.false(hasAccepted(readState(to, 'k'), first));
  keepState(to, 'k', acceptProposal(readState(to, 'k'), proposalOf(second, 'next')));
  t.true(hasAccepted(readState(to, 'k'), second));
  ship(from, to, 'transfer');
  t.like(readState(to, 'k'), { accepted: second, isVote: true });

  function world(of: StorageWorld): string | undefined {
    return of.get('k');
  }
});

test('a joining replica stores a transferred non-Paxos value and keeps its own Paxos promise for the key', (t) => {
  const [from, to] = [new StorageWorld(8, ONE), new StorageWorld(9, ONE)];
  from.set('k', 'acknowledged', 7, 1);
  keepState(from, 'p', promiseBallot(readState(from, 'p'), first));
  keepState(to, 'k', promiseBallot(readState(to, 'k'), second));
  ship(from, to, 'transfer');
  t.like(readState(to, 'k'), { accepted: NO_BALLOT, promised: second, stamp: { counter: 7, node: 1 } });
  t.is(to.get('k'), 'acknowledged');
  keepState(from, 'k', promiseBallot(readState(from, 'k'), first));
  const late = new StorageWorld(10, ONE);
  ship(from, late, 'transfer');
  t.is(late.get('k'), 'acknowledged');
  t.deepEqual(readState(late, 'k').promised, first, 'the promise moves with the key');
});

test('compaction and a restart keep the latest state of each serial key, and anti-entropy lists its ballot', (t) => {
  const settings = { partitions: 4 };
  const world = new StorageWorld(11, settings);
  const filler = 'x'.repeat(200);
  for (let round = 1; round <= 20; round++) {
    for (let key = 0; key < 60; key++) {
      const ballot = { counter: round * 100 + key, node: 1, generation: 1 };
      keepState(world, `k${key}`, acceptProposal(readState(world, `k${key}`), proposalOf(ballot, `${filler}${round}`)));
    }
    world.settle();
  }
  world.run();
  t.true(world.store.stats().segments < 10, 'dead states go');
  const tables = (): number[] =>
    [0, 1, 2, 3].flatMap((partition) => Object.values(world.store.partitionVersions.rootDigestOf(partition)));
  const before = tables();
  t.is(world.store.serial.keys, 60);
  world.close();
  world.open();
  t.deepEqual(tables(), before);
  t.is(world.store.serial.keys, 60);
  for (let key = 0; key < 60; key++) t.is(world.get(`k${key}`), `${filler}20`);
  const versions = [0, 1, 2, 3].flatMap((partition) =>
    Array.from({ length: 64 }, (_, bucket) =>
      world.store.partitionVersions.listBucketVersions(partition, bucket, 100),
    ).flat(),
  );
  t.true(versions.every(({ counter, kind }) => counter >= 2000 && kind === 5));
});

test('a deleted Paxos key is counted and takes 64 bytes, and once purged it stays gone after a restart', (t) => {
  const world = new StorageWorld(12, ONE);
  const before = world.store.stats().liveBytes;
  world.set('sixteen-byte-key', 'plain', 7);
  keepState(world, 'sixteen-byte-key', proposalOf(second, undefined));
  t.is(world.store.serial.tombstones, 1);
  t.is(world.store.stats().tombstones, 1);
  t.true(world.store.stats().liveBytes - before + 12 <= 64);
  t.is(world.purge({ counter: second.counter }), 0, 'its ballot is not below the counter');
  t.is(world.purge(), 1);
  world.settle();
  world.crash({ powerLoss: true });
  world.open();
  t.false(world.find('sixteen-byte-key'));
  t.deepEqual([world.store.serial.keys, world.store.serial.tombstones, world.store.stats().tombstones], [0, 0, 0]);
});

test('a purged key is no longer managed by Paxos, even after a restart, and its old ballots are refused', (t) => {
  const world = new StorageWorld(18, ONE);
  const peer = new StorageWorld(19, ONE);
  keepState(world, 'k', proposalOf(second, undefined));
  t.is(world.purge(), 1);
  t.false(world.takeState('k', proposalOf(first, 'late'), 'stream'));
  world.takeState('k', proposalOf(first, 'late'), 'relay');
  t.false(world.find('k'));
  peer.set('k', 'plain', 40);
  t.deepEqual(ship(peer, world, 'stream'), []);
  world.settle();
  world.crash({ powerLoss: true });
  world.open();
  t.is(world.get('k'), 'plain');
  t.is(world.store.serial.keys, 0);
});

test('the node stops if its acceptor would lower a promise, or accept two values in one ballot', (t) => {
  const world = new StorageWorld(13, ONE);
  keepState(world, 'k', acceptProposal(readState(world, 'k'), proposalOf(second, 'one')));
  t.throws(() => keepState(world, 'k', { ...readState(world, 'k'), promised: first }), {
    message: /replaces that of 30/,
  });
  t.throws(() => keepState(world, 'k', proposalOf(second, 'two')), { message: /has two values/ });
  t.is(promiseBallot(readState(world, 'k'), first), undefined);
  t.is(acceptProposal(readState(world, 'k'), proposalOf(first, 'late')), undefined);
});

test('two copies of a proposal for a never-written key do not conflict if only their stamps differ (seed 1500104396)', (t) => {
  const world = new StorageWorld(15, ONE);
  const never = { ...readState(world, 'k'), promised: second, accepted: second };
  keepState(world, 'k', { ...never, isVote: false });
  t.notThrows(() => keepState(world, 'k', { ...never, isVote: true, stamp: { counter: 9, node: 2 } }));
});

test("a serial key's operation ids and results survive a restart", (t) => {
  const world = new StorageWorld(14, ONE);
  const id = operationIdOfStamp({ counter: 9, node: 2 });
  const operations = packOperations([{ id, stamp: { counter: 9, node: 2 }, verdict: SerialVerdict.applied }]);
  keepState(world, 'k', acceptProposal(readState(world, 'k'), { ...proposalOf(first, 'v'), operations, forgotten: 3 }));
  world.settle();
  world.close();
  world.open();
  t.deepEqual(readState(world, 'k').operations, operations);
  t.is(readState(world, 'k').forgotten, 3);
  t.is(keyHash(bytesOf('k'), viewOf(bytesOf('k')), 0, 1, 7), world.hashOf('k'));
});

test('a deleted Paxos key is purged only once its operations can no longer be retried', (t) => {
  for (const count of [1, 255, 256, 512]) {
    const world = new StorageWorld(20, ONE);
    const operations = packOperations(
      Array.from({ length: count }, (_, index) => {
        const stamp = { counter: 100 + index, node: 1 };
        return { id: operationIdOfStamp(stamp), stamp, verdict: SerialVerdict.applied };
      }),
    );
    const top = 99 + count;
    keepState(world, 'k', { ...proposalOf({ ...first, counter: 1000 }, undefined), operations });
    t.is(world.purge({ forgettableSequence: top - 1 }), 0, `${count} operations`);
    t.is(world.purge({ forgettableSequence: top }), 1, `${count} operations`);
    t.is(world.store.serial.highestPurgedOperationSequence(world.hashOf('k')), top);
  }
});

test('a log in which an earlier release recorded lost Paxos promises opens only if a higher ballot was accepted since', (t) => {
  // What is accepted has the counter 20.
  for (const lostUpTo of [19, 20]) {
    const world = new StorageWorld(1);
    keepState(world, 'key', proposalOf(first, 'value'));
    const forgotten = new Uint8Array(16);
    writeCounter(viewOf(forgotten), 0, world.hashOf('key'));
    writeCounter(viewOf(forgotten), 8, lostUpTo);
    world.store.putMeta('forgotten/3', forgotten);
    world.settle();
    world.close();
    if (lostUpTo === 19) t.notThrows(() => world.open());
    else
      t.throws(() => world.open(), { code: 'unsupported-format', message: /memdb_lost_keys is 0, and upgrade then/ });
  }
});

test('promises that an earlier version lost do not prevent start-up once their partition was dropped', (t) => {
  for (const partition of [2, 3]) {
    const world = new StorageWorld(1);
    const forgotten = new Uint8Array(16);
    writeCounter(viewOf(forgotten), 0, world.hashOf('key'));
    writeCounter(viewOf(forgotten), 8, 20);
    world.store.putMeta('forgotten/3', forgotten);
    world.store.dropPartition(partition, () => {});
    world.settle();
    world.crash({ powerLoss: true });
    if (partition === 3) t.notThrows(() => world.open());
    else t.throws(() => world.open(), { code: 'unsupported-format' });
  }
});

/** Its stamp must not be mistaken for damage: npm run sim -- --seed 628026190 --workload serial-moves. */
test('a key whose value has a higher stamp than its Paxos promise can be read after a restart', (t) => {
  const world = new StorageWorld(1);
  const stamp = { counter: first.counter + 100, node: 1 };
  keepState(world, 'key', { ...proposalOf(NO_BALLOT, 'value', first), stamp, isVote: false });
  world.settle();
  world.close();
  world.open();
  t.true(world.find('key'));
  t.is(world.store.found.counter, stamp.counter);
});
