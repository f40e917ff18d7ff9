import { CollectionType } from '@memdb/protocol';
import test from 'ava';
import { AtomicDatabase } from '../../src/collections/atomic-database.js';
import { type Collection, decodeRoot, encodeRoot } from '../../src/collections/collection.js';
import { Entry } from '../../src/collections/entry.js';
import { Journalling } from '../../src/collections/journalling.js';
import { OneKey } from '../../src/collections/one-key.js';
import { open, writeWhole } from '../../src/collections/open.js';
import { PageReader } from '../../src/collections/page-reader.js';
import { PageWriter } from '../../src/collections/page-writer.js';
import { PageBodyParser } from '../../src/collections/tree-node.js';
import type { WorkingSet } from '../../src/collections/working-set.js';
import { COLLECTION_SUMMARY_BYTES, PageNameGenerator } from '../../src/model/page.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';

const PACE = { replayFuelMax: 20_000, garbageBytesMin: 10_000, wantedFuel: 0 };

/** A replica: it keeps only the pages that its last root reaches. */
class Replica {
  root = '';
  #bodies = new Map<string, string>();
  readonly #names = new PageNameGenerator(1, 1);

  newWriter(): PageWriter {
    return new PageWriter(new PageReader({ read: (name) => this.#bodies.get(name) }), () => this.#names.next(), 4096);
  }

  accept(collection: Collection, writer: PageWriter): void {
    for (const { name, body } of writer.pages.splice(0)) this.#bodies.set(name, body);
    this.root = encodeRoot({ collection, replies: [] });
    const kept = new Map<string, string>();
    for (const unread = new PageBodyParser(this.root).names(); unread.length > 0; ) {
      const name = unread.pop() as string;
      const body = this.#bodies.get(name);
      if (body === undefined) throw new Error('a root reaches a page that was freed');
      if (!kept.has(name)) unread.push(...new PageBodyParser(body).names());
      kept.set(name, body);
    }
    this.#bodies = kept;
  }

  open(writer: PageWriter): WorkingSet {
    return open(decodeRoot(this.root).collection as Collection, writer.reader);
  }
}

function contentOf(keys: WorkingSet): string {
  const show = (entry: Entry | undefined): unknown => {
    const elements: string[] = [];
    entry?.tree?.each(0, entry.tree.count, (key, value) => elements.push(key, value));
    return [entry?.type, entry?.text, entry?.expiresAtMs, elements];
  };
  if (!(keys instanceof AtomicDatabase)) return JSON.stringify(show(keys.get('')));
  const sorted: string[] = [];
  keys.eachName('', (name) => sorted.push(name));
  const { names } = keys.scan(0, 1e6);
  return JSON.stringify([
    keys.size,
    keys.facts.expiring,
    sorted.sort(),
    names.map((name) => [name, show(keys.get(name))]),
  ]);
}

type Change = (keys: WorkingSet) => unknown;

function randomChange(random: SimRandom, isDatabase: boolean): Change {
  const below = (bound: number): number => random.uint32() % bound;
  const [name, other, rank, text] = [
    `k${below(40)}`,
    `k${below(40)}`,
    below(1000),
    'v'.repeat(below(10) === 0 ? 600 : below(60)),
  ];
  const edit =
    (type: number, run: Parameters<WorkingSet['edit']>[2]): Change =>
    (keys) =>
      (keys.get(name)?.type ?? type) === type && keys.edit(name, type, run);
  const ofList = [
    edit(CollectionType.list, (tree) => tree.insertAt(rank % (tree.count + 1), text)),
    edit(CollectionType.list, (tree) => tree.insertAt(0, text)),
    edit(CollectionType.list, (tree) => tree.count > 0 && tree.replaceAt(rank % tree.count, text)),
    edit(CollectionType.list, (tree) => tree.count > 40 && tree.cut(rank % 20, (rank % 20) + (rank % 3))),
  ];
  if (!isDatabase) return ofList[below(ofList.length)];
  if (below(400) === 0) return (keys) => (keys as AtomicDatabase).clear();
  const changes: Change[] = [
    ...ofList,
    edit(CollectionType.hash, (tree) => [1, 2, 3].map((step) => tree.put(`f${(rank * step) % 50}`, text))),
    (keys) => keys.setString(name, text, rank % 2 === 0 ? 0 : 1 + rank),
    (keys) => keys.delete(name),
    (keys) => keys.get(name) && keys.setExpiry(name, rank),
    (keys) => name !== other && keys.get(name) && keys.copy(name, other),
  ];
  return changes[below(changes.length)];
}

for (const isDatabase of [true, false]) {
  test(`a new proposer finds all of ${isDatabase ? 'an atomic database' : 'a list'} after each round, in every phase of a checkpoint`, (t) => {
    const random = new SimRandom(7);
    const replica = new Replica();
    let writer = replica.newWriter();
    const newKeys = (): WorkingSet =>
      isDatabase ? new AtomicDatabase(writer.reader) : new OneKey(writer.reader, Entry.absent());
    // The model is never written, undone or trimmed.
    const [model, first] = [newKeys(), newKeys()];
    for (const keys of [model, first]) keys.edit('k0', CollectionType.list, (tree) => tree.insertAt(0, 'first'));
    replica.accept(writeWhole(first, writer, true), writer);
    let journalling = new Journalling(replica.open(writer), 0);
    const seen = { ends: 0, deathsInCheckpoint: 0, deathsBetween: 0 };
    for (let round = 0; round < 700; round++) {
      const { keys, isInCheckpoint } = journalling;
      for (let left = 1 + (random.uint32() % 4); left > 0; left--) {
        const change = randomChange(random, isDatabase);
        const { mark } = keys;
        change(keys);
        if (random.uint32() % 5 === 0) keys.undo(mark);
        else change(model);
      }
      keys.keepChanges();
      keys.stored = journalling.commit(writer, PACE);
      replica.accept(keys.stored, writer);
      if (keys instanceof AtomicDatabase) keys.trim(0, random.uint32() % 20);
      if (isInCheckpoint && !journalling.isInCheckpoint) seen.ends++;

      const successor = replica.newWriter();
      const expected = contentOf(model);
      t.is(contentOf(keys), expected, `the proposer after round ${round}`);
      t.is(contentOf(replica.open(successor)), expected, `a successor after round ${round}`);
      if (random.uint32() % (journalling.isInCheckpoint ? 10 : 40) !== 0 && keys.stored.top === undefined) continue;
      seen[journalling.isInCheckpoint ? 'deathsInCheckpoint' : 'deathsBetween']++;
      writer = replica.newWriter();
      journalling = new Journalling(replica.open(writer), journalling.replayFuel);
    }
    t.true(
      Object.values(seen).every((count) => count >= 3),
      JSON.stringify(seen),
    );
  });
}

test('a root with a journal has no node where release 0.3.0 reads one, so that it refuses the root', (t) => {
  const replica = new Replica();
  const writer = replica.newWriter();
  const keys = new AtomicDatabase(writer.reader);
  keys.setString('key', 'value', 0);
  replica.accept(writeWhole(keys, writer, true), writer);
  const body = new PageBodyParser(replica.root);
  body.text(COLLECTION_SUMMARY_BYTES);
  t.throws(() => body.node());
});

test('a checkpoint can read the pages that it has just written, also those too long for the cache', (t) => {
  const writer = new Replica().newWriter();
  const keys = new AtomicDatabase(writer.reader);
  for (const name of 'abcdef') keys.setString(name.repeat(4096), 'value', 7);
  t.like(writeWhole(keys, writer, true), { facts: { keys: 6, dueMs: 7 } });
});

test('a key whose expiry was put off is removed at its new time, with or without a checkpoint in between', (t) => {
  for (const hasCheckpoint of [false, true]) {
    const writer = new Replica().newWriter();
    const keys = Object.assign(new AtomicDatabase(writer.reader), { removesExpired: true });
    keys.setString('key', 'value', 10);
    if (hasCheckpoint) writeWhole(keys, writer, true);
    keys.setExpiry('key', 20);
    const counts = [15, 19, 20].map((nowMs) => {
      keys.nowMs = nowMs;
      keys.removeExpired(10);
      return keys.facts.keys;
    });
    t.deepEqual(counts, [1, 1, 0]);
  }
});
