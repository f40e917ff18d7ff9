import { CollectionType } from '@memdb/protocol';
import test from 'ava';
import type { BucketKeys } from '../../../src/collections/buckets/bucket-keys.js';
import { NameHash } from '../../../src/collections/buckets/name-hash.js';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';
import { DatabaseProposer, Replica } from '../replica.js';

const FUEL = 1_000_000;
const VALUE = 'v'.repeat(100);
const nameOf = (number: number): string => `key:${`${number}`.padStart(12, '0')}`;
const bucketsOf = ({ database }: DatabaseProposer) => (database.keys as BucketKeys).table.directory.buckets;

function write(proposer: DatabaseProposer, count: number, keyOf: (at: number) => number, expiresAtMs = 0): void {
  for (let from = 0; from < count; from += 250)
    proposer.round((database) => {
      for (let at = from; at < from + 250; at++) database.setString(nameOf(keyOf(at)), VALUE, expiresAtMs);
    });
}

function filled(count: number, expiresAtMs = 0): DatabaseProposer {
  const proposer = new DatabaseProposer(new Replica(), FUEL, 1e6);
  write(proposer, count, (at) => at, expiresAtMs);
  proposer.settle();
  return proposer;
}

test('a write among many keys logs a few times its size once cleaning is steady, and little stays dead', (t) => {
  const proposer = filled(20_000);
  const { replica } = proposer;
  const random = new SimRandom(1);
  write(proposer, 20_000, () => random.below(20_000));
  const before = replica.loggedBytes;
  write(proposer, 20_000, () => random.below(20_000));
  t.true((replica.loggedBytes - before) / 20_000 < 700, `${(replica.loggedBytes - before) / 20_000} bytes`);
  proposer.settle();
  t.true(replica.storedBytes < 20_000 * 144 * 1.5);
});

test('deleted keys give their bytes and buckets back, and all of them when memory is short', (t) => {
  const proposer = filled(5000);
  const [buckets, bytes] = [bucketsOf(proposer).length, proposer.replica.storedBytes];
  proposer.round((database) => Array.from({ length: 500 }, (_, at) => database.delete(nameOf(at))));
  proposer.isShortOfMemory = true;
  proposer.settle();
  t.true(proposer.replica.storedBytes < 0.92 * bytes);
  proposer.round((database) => Array.from({ length: 4499 }, (_, at) => database.delete(nameOf(500 + at))));
  proposer.settle();
  t.deepEqual([buckets > 20, bucketsOf(proposer).length], [true, 1]);
  t.true(proposer.replica.storedBytes < 400);
});

test('a deleted collection is freed although its record is a small part of its bucket', (t) => {
  const proposer = filled(1000);
  const bytes = proposer.replica.storedBytes;
  proposer.round((database) =>
    database.edit('list', CollectionType.list, (tree) => Array.from({ length: 2000 }, () => tree.insertAt(0, VALUE))),
  );
  proposer.settle();
  proposer.round((database) => database.delete('list'));
  proposer.settle();
  t.true(proposer.replica.storedBytes < 1.05 * bytes);
});

test('a long string or element is logged once, and a new expiry does not log it again', (t) => {
  const proposer = filled(250);
  const { replica } = proposer;
  const long = 'x'.repeat(60_000);
  const before = replica.loggedBytes;
  proposer.round((database) => {
    database.setString('string', long, 0);
    database.setExpiry('string', 1e9);
    database.edit('hash', CollectionType.hash, (tree) => tree.put('field', long));
  });
  proposer.round((database) => database.setExpiry('string', 2e9));
  proposer.settle();
  t.true(replica.loggedBytes - before < 2.1 * long.length);
  const { database } = new DatabaseProposer(replica, FUEL);
  t.deepEqual([database.get('string')?.text, database.get('hash')?.tree?.get('field')], [long, long]);
});

test('a new proposer indexes only the buckets that it uses, and one that has lost a round keeps its indexes', (t) => {
  const first = filled(5000);
  write(first, 1000, (at) => at);
  const proposer = new DatabaseProposer(first.replica, FUEL);
  const indexes = () => bucketsOf(proposer).flatMap(({ index }) => index ?? []);
  t.is(proposer.database.get(nameOf(7))?.text, VALUE);
  t.is(indexes().length, 1);
  proposer.database.eachName('', () => {});
  const before = indexes();
  proposer.round((database) => [database.delete(nameOf(7)), database.setString('lost', '', 0)], true);
  t.true(indexes().length === before.length && indexes().every((index, at) => index === before[at]));
  t.deepEqual([proposer.database.get(nameOf(7))?.text, proposer.database.get('lost')], [VALUE, undefined]);
});

test('the first command of a new proposer does not index a long journal whose keys share a bucket', (t) => {
  const first = new DatabaseProposer(new Replica(), 1e9, 1e9);
  write(first, 20_000, (at) => at);
  const proposer = new DatabaseProposer(first.replica, 1e9);
  const { database } = proposer;
  t.is(bucketsOf(proposer).length, 1);
  const { work } = database.pages;
  const before = work.spent;
  t.is(database.get(nameOf(7))?.text, VALUE);
  t.true(work.spent - before < 1000, `${work.spent - before} of fuel`);
  for (let at = 0; at < 20_000; at++) if (database.get(nameOf(at))?.text !== VALUE) t.fail(nameOf(at));
});

test('keys that expire together are removed in bounded steps, also by a new proposer', (t) => {
  const proposer = new DatabaseProposer(filled(3000, 500).replica, FUEL);
  proposer.nowMs = 500;
  const counts = Array.from({ length: 4 }, () => {
    proposer.round((database) => database.removeExpired(1000));
    return proposer.database.count;
  });
  t.deepEqual(counts, [2000, 1000, 0, 0]);
});

test('a record that was damaged in memory is never returned', (t) => {
  const proposer = filled(250);
  for (const body of proposer.replica.bodies.values())
    if (body.includes(nameOf(7))) body[body.indexOf(nameOf(7)) + 20] ^= 1;
  t.throws(() => proposer.database.get(nameOf(7)));
});

test('names that crowd together under one seed are spread under another, and each database has its own', (t) => {
  const [one, other] = ['seed one', 'seed two'].map((seed) => new NameHash(seed));
  const crowded = Array.from({ length: 100_000 }, (_, at) => nameOf(at)).filter((name) => one.of(name) >>> 23 === 0);
  t.true(crowded.length > 300);
  t.true(new Set(crowded.map((name) => other.of(name) >>> 23)).size > 170);
  const proposer = new DatabaseProposer(new Replica(), FUEL);
  t.not(proposer.database.facts.seed, proposer.database.facts.seed);
});

test('the hash of names, which is part of the log format, is HalfSipHash-1-3', (t) => {
  const counting = (length: number): string => String.fromCharCode(...Array.from({ length }, (_, at) => at));
  const hash = new NameHash(counting(8));
  t.deepEqual(
    [0, 1, 4, 7, 15].map((length) => hash.of(counting(length))),
    [738878539, 1945383525, 1057148755, 1318874347, 1746058626],
  );
});
