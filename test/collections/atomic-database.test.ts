import { CollectionType } from '@memdb/protocol';
import test from 'ava';
import { AtomicDatabase } from '../../src/collections/atomic-database.js';
import { BorrowedKeys } from '../../src/collections/buckets/borrowed-keys.js';
import type { BucketKeys } from '../../src/collections/buckets/bucket-keys.js';
import { KeyLender } from '../../src/collections/buckets/key-lender.js';
import type { Collection } from '../../src/collections/collection.js';
import { Hash } from '../../src/collections/hash.js';
import { open } from '../../src/collections/open.js';
import type { OpenCollection } from '../../src/collections/open-collections.js';
import { PageReader } from '../../src/collections/page-reader.js';
import { PageWriter } from '../../src/collections/page-writer.js';
import type { WorkingSet } from '../../src/collections/working-set.js';
import { LENDER, PageNameGenerator } from '../../src/model/page.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { DatabaseProposer, Replica } from './replica.js';

const SEED = Number(process.env.TEST_SEED ?? 1);
const NAMES = 80;

type Change = (keys: WorkingSet) => unknown;

function randomChange(random: SimRandom, nowMs: number): Change {
  const nameOf = (number: number): string => `k${number}${'n'.repeat(number % 40 === 0 ? 3000 : 0)}`;
  const [name, other, rank] = [nameOf(random.below(NAMES)), nameOf(random.below(NAMES)), random.below(1000)];
  const text = `${rank}`.padEnd(random.pick([0, 20, 20, 60, 60, 60, 300, 600, 2500]), 'v');
  const atMs = nowMs + 1 + random.below(60);
  const edit =
    (type: number, run: Parameters<WorkingSet['edit']>[2]): Change =>
    (keys) =>
      (keys.get(name)?.type ?? type) === type && keys.edit(name, type, run);
  if (random.below(600) === 0) return (keys) => (keys as AtomicDatabase).clear();
  return random.pick<Change>([
    edit(CollectionType.list, (tree) => [1, 2, 3].map(() => tree.insertAt(rank % (tree.count + 1), text))),
    edit(CollectionType.list, (tree) => tree.count > 0 && tree.replaceAt(rank % tree.count, text)),
    edit(CollectionType.list, (tree) => tree.cut(rank % 5, (rank % 5) + (rank % 3))),
    edit(CollectionType.hash, (tree) => new Hash(tree).set(`f${rank % 20}`, text, rank % 4 === 0 ? 1e9 + atMs : 0)),
    (keys) => keys.setString(name, text, 0),
    (keys) => keys.setString(name, text, atMs),
    (keys) => keys.delete(name),
    (keys) => keys.get(name) && keys.setExpiry(name, rank % 2 === 0 ? 0 : atMs),
    (keys) => name !== other && keys.get(name) && keys.copy(name, other),
  ]);
}

function scanAll(database: AtomicDatabase, count: number): string[] {
  const names: string[] = [];
  for (let page = database.scan(0, count); ; page = database.scan(page.next, count)) {
    names.push(...page.names);
    if (page.next === 0) return names;
  }
}

/** It removes nothing, and so shows the keys that have expired but are still there. */
function contentOf(database: AtomicDatabase): string {
  const { nowMs } = database;
  database.nowMs = 0;
  const listed: string[] = [];
  database.eachName('', (name) => listed.push(name));
  const entries = scanAll(database, 7)
    .sort()
    .map((name) => {
      const entry = database.get(name);
      const elements: string[] = [];
      entry?.tree?.each(0, entry.tree.count, (key, value) => elements.push(key, value));
      return [name, entry?.type, entry?.text, entry?.expiresAtMs, entry?.dueMs, elements];
    });
  database.nowMs = nowMs;
  return JSON.stringify([database.count, database.facts.expiring, listed.sort(), entries]);
}

const lentNames = new PageNameGenerator(LENDER, 0);

/** Makes changes as a thread does, and returns what the proposer's next round must do. */
function inThread(proposer: DatabaseProposer, run: (database: AtomicDatabase) => void) {
  const { replica, database: own } = proposer;
  const lender = new KeyLender(lentNames);
  const pages = new PageReader({ read: (name) => replica.read(name) ?? lender.read(name) });
  const keys = new BorrowedKeys(pages, own.facts, (question) => lender.answer(own.keys as BucketKeys, question));
  const database = new AtomicDatabase(pages, replica.root, () => keys.setCounts(own.facts, own.bytes));
  Object.assign(database, { version: ++proposer.version, nowMs: proposer.nowMs, removesExpired: true });
  run(database);
  const writer = new PageWriter(pages, () => replica.names.next(), 16_384);
  const journal = {
    ...(database.keys as BorrowedKeys).writeJournal(writer),
    facts: database.facts,
    bytes: database.bytes,
  };
  replica.log(writer);
  return (_: unknown, opened: OpenCollection) => opened.append(journal);
}

for (const [replayFuelMax, treeKeys] of [
  [6000, 0],
  [30_000, 0],
  [12_000, 150],
]) {
  const what = treeKeys === 0 ? `buckets of ${replayFuelMax / 48} bytes` : 'a tree that is converted';
  test(`every proposer and thread finds all keys of ${what} after each round, in every phase of a checkpoint`, (t) => {
    const random = new SimRandom(SEED);
    const replica = new Replica();
    let proposer = new DatabaseProposer(replica, replayFuelMax);
    // The model is never written, undone or trimmed.
    const model = Object.assign(new DatabaseProposer(new Replica(), 0).database, { removesExpired: true });
    const stored = Array.from(
      { length: treeKeys },
      (_, at) => [`k${at}`, 'v'.repeat(10 * at), at % 5 === 0 ? 1 + at : 0] as const,
    );
    if (treeKeys !== 0) replica.storeTree(stored);
    for (const [name, value, expiresAtMs] of stored) model.setString(name, value, expiresAtMs);
    const seen = {
      checkpoints: 0,
      deathsInCheckpoint: 0,
      losses: 0,
      threads: 0,
      expired: 0,
      converting: treeKeys ? 0 : 3,
    };
    const change = (database: AtomicDatabase, isKept = true): void => {
      for (let left = 1 + random.below(5); left > 0; left--) {
        const [one, { mark }] = [randomChange(random, proposer.nowMs), database];
        one(database);
        if (random.chance(0.2)) database.undo(mark);
        else if (isKept) one(model);
      }
    };
    for (let round = 0; round < 450; round++) {
      proposer.isShortOfMemory = round % 100 > 80;
      model.nowMs = ++proposer.nowMs;
      const { isInCheckpoint = false } = proposer.open().journalling ?? {};
      const { isConverting } = proposer.database.facts;
      if (isConverting) seen.converting++;
      if (round > 0 && random.chance(0.04)) {
        seen.losses++;
        proposer.round((database) => change(database, false), true);
      } else if (round > 0 && random.chance(0.15)) {
        seen.threads++;
        const apply = inThread(proposer, (database) => {
          change(database);
          t.is(contentOf(database), contentOf(model), `the thread in round ${round}`);
        });
        proposer.round(apply);
      } else
        proposer.round((database, opened) => {
          change(database);
          database.keepChanges();
          if (random.chance(0.5)) opened.convert();
          if (database.facts.isConverting) return;
          seen.expired += model.count;
          for (const keys of [database, model]) keys.removeExpired(1000);
          seen.expired -= model.count;
        });
      if (isInCheckpoint && !proposer.open().journalling?.isInCheckpoint) seen.checkpoints++;
      proposer.database.trim(0, random.below(20));

      const expected = contentOf(model);
      if (random.chance(0.3)) t.is(contentOf(proposer.database), expected, `the proposer after round ${round}`);
      const reader = open(
        replica.root as Collection,
        new PageReader({ read: (name) => replica.read(name) }),
      ) as AtomicDatabase;
      reader.get('k1');
      reader.trim(0, Number.POSITIVE_INFINITY);
      t.is(contentOf(reader), expected, `a reader after round ${round}`);
      if (!random.chance(isInCheckpoint ? 0.1 : 0.03)) continue;
      seen.deathsInCheckpoint += Number(isInCheckpoint);
      const { nowMs, version } = proposer;
      proposer = Object.assign(new DatabaseProposer(replica, replayFuelMax), { nowMs, version });
    }
    t.false(proposer.database.facts.isConverting);
    t.true(
      Object.values(seen).every((count) => count >= 3),
      JSON.stringify(seen),
    );
  });
}

test('a scan meets every key that stays, while the database is converted, buckets split, and proposers change', (t) => {
  const replica = new Replica();
  let proposer = new DatabaseProposer(replica, 100_000);
  const staying = Array.from({ length: 300 }, (_, at) => `stays${at}`);
  replica.storeTree(staying.map((name) => [name, 'value']));
  const scans: { cursor: number; met: Set<string> }[] = [];
  const phases = new Set<boolean>();
  let ended = 0;
  for (let round = 0; round < 150; round++) {
    if (round % 10 === 9)
      proposer = Object.assign(new DatabaseProposer(replica, 100_000), { version: proposer.version });
    proposer.round((database, opened) => {
      for (let at = 0; at < 6; at++) database.setString(`comes${round}.${at}`, 'value', 0);
      database.delete(`comes${round - 5}.0`);
      opened.convert();
    });
    const { database } = proposer;
    phases.add(database.facts.isConverting);
    if (round % 4 === 0) scans.push({ cursor: 0, met: new Set() });
    for (const scan of [...scans]) {
      const { names, next } = database.scan(scan.cursor, 20);
      for (const name of names) scan.met.add(name);
      scan.cursor = next;
      if (next !== 0) continue;
      t.deepEqual(
        staying.filter((name) => !scan.met.has(name)),
        [],
      );
      scans.splice(scans.indexOf(scan), 1);
      ended++;
    }
  }
  t.true(ended > 15);
  t.is(phases.size, 2);
  t.true((proposer.database.keys as BucketKeys).table.directory.buckets.length > 10);
});

for (const hasBuckets of [true, false])
  test(`a key of ${hasBuckets ? 'buckets' : 'a tree'} whose expiry was put off is removed at its new time, with or without a checkpoint in between`, (t) => {
    for (const hasCheckpoint of [false, true]) {
      const proposer = new DatabaseProposer(new Replica(), 1e6);
      if (hasBuckets) proposer.round((database) => database.setString('key', 'value', 10));
      else proposer.replica.storeTree([['key', 'value', 10]]);
      if (hasCheckpoint) proposer.settle();
      proposer.round((database) => database.setExpiry('key', 20));
      const counts = [15, 19, 20].map((nowMs) => {
        proposer.nowMs = nowMs;
        proposer.round((database) => database.removeExpired(10));
        return proposer.database.facts.keys;
      });
      t.deepEqual(counts, [1, 1, 0]);
    }
  });

for (const place of ['tree', 'journal'])
  test(`no round of a conversion outgrows the room in the log, with long strings in the ${place}`, (t) => {
    const pageBytesMax = 65_536;
    const replica = new Replica();
    const proposer = new DatabaseProposer(replica, 24e6, pageBytesMax);
    const value = 'v'.repeat(5000);
    const strings = Array.from({ length: 101 }, (_, at) => [`k${at}`, value] as const);
    replica.storeTree(place === 'tree' ? strings : strings.slice(0, 1));
    proposer.round((database) => database.touch());
    for (const [name] of place === 'tree' ? [] : strings)
      proposer.round(inThread(proposer, (database) => database.setString(name, value, 0)));

    let mostBytes = 0;
    for (let round = 0; round < 100; round++) {
      const { loggedBytes } = replica;
      proposer.round((_database, opened) => Object.assign(opened, { wantedFuel: round > 1 ? 1e9 : 0 }).convert());
      mostBytes = Math.max(mostBytes, replica.loggedBytes - loggedBytes);
    }

    t.true(mostBytes <= pageBytesMax, `${mostBytes} bytes`);
    t.like(proposer.database.facts, { isConverting: false, keys: 101 });
    t.is(proposer.database.get('k99')?.text, value);
  });

test('no round of a checkpoint outgrows the room in the log, with many small collections', (t) => {
  const pageBytesMax = 65_536;
  const replica = new Replica();
  const proposer = new DatabaseProposer(replica, 24e6, pageBytesMax);
  for (let at = 0; at < 100; at++)
    proposer.round((database) =>
      database.edit(`k${at}`, CollectionType.list, (tree) => {
        for (let element = 0; element < 12; element++) tree.insertAt(0, 'v'.repeat(200));
      }),
    );

  let mostBytes = 0;
  for (let round = 0; round < 100; round++) {
    const { loggedBytes } = replica;
    proposer.round((_database, opened) => Object.assign(opened, { wantedFuel: 1e9 }));
    mostBytes = Math.max(mostBytes, replica.loggedBytes - loggedBytes);
  }

  t.true(mostBytes > pageBytesMax / 8 && mostBytes <= pageBytesMax, `${mostBytes} bytes`);
  t.is(proposer.database.get('k99')?.tree?.count, 12);
});
