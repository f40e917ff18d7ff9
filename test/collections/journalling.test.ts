import { CollectionType } from '@memdb/protocol';
import test from 'ava';
import { type Collection, encodeRoot } from '../../src/collections/collection.js';
import { Entry } from '../../src/collections/entry.js';
import { Journalling } from '../../src/collections/journalling.js';
import { OneKey } from '../../src/collections/one-key.js';
import { open, writeWhole } from '../../src/collections/open.js';
import type { Tree } from '../../src/collections/tree.js';
import { PageBodyParser } from '../../src/collections/tree-node.js';
import type { WorkingSet } from '../../src/collections/working-set.js';
import { COLLECTION_SUMMARY_BYTES } from '../../src/model/page.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { DatabaseProposer, Replica } from './replica.js';

const PACE = {
  replayFuelMax: 20_000,
  garbageBytesMin: 10_000,
  wantedFuel: 0,
  bucketBytes: 0,
  garbageBytesMax: Number.POSITIVE_INFINITY,
  memoryPressure: 0,
};

function contentOf(keys: WorkingSet): string {
  const elements: string[] = [];
  const tree = keys.get('')?.tree;
  tree?.each(0, tree.count, (_, value) => elements.push(value));
  return elements.join();
}

function randomEdit(random: SimRandom): (tree: Tree) => unknown {
  const rank = random.below(1000);
  const text = `${rank}`.padEnd(random.chance(0.1) ? random.pick([600, 2500]) : random.below(60), 'v');
  return random.pick<(tree: Tree) => unknown>([
    (tree) => tree.insertAt(rank % (tree.count + 1), text),
    (tree) => tree.insertAt(0, text),
    (tree) => tree.count > 0 && tree.replaceAt(rank % tree.count, text),
    (tree) => tree.count > 40 && tree.cut(rank % 20, (rank % 20) + (rank % 3)),
  ]);
}

test('a new proposer finds all of a list after each round, in every phase of a checkpoint', (t) => {
  const random = new SimRandom(7);
  const replica = new Replica();
  let writer = replica.newWriter(4096);
  // The model is never written or undone.
  const [model, first] = [0, 1].map(() => new OneKey(writer.reader, Entry.absent()));
  for (const keys of [model, first]) keys.edit('', CollectionType.list, (tree) => tree.insertAt(0, 'first'));
  replica.accept(writeWhole(first, writer), writer);
  let journalling = new Journalling(open(replica.root as Collection, writer.reader), 0, 4096);
  const seen = { ends: 0, deathsInCheckpoint: 0, deathsBetween: 0 };
  for (let round = 0; round < 700; round++) {
    const { keys, isInCheckpoint, records } = journalling;
    records.writer = round > 350 ? writer : undefined;
    for (let left = 1 + random.below(4); left > 0; left--) {
      const [edit, { mark }] = [randomEdit(random), keys];
      keys.edit('', CollectionType.list, edit);
      if (random.chance(0.2)) keys.undo(mark);
      else model.edit('', CollectionType.list, edit);
    }
    keys.keepChanges();
    keys.stored = journalling.commit(writer, PACE);
    replica.accept(keys.stored, writer);
    if (isInCheckpoint && !journalling.isInCheckpoint) seen.ends++;

    const successor = open(replica.root as Collection, replica.newWriter().reader);
    t.is(contentOf(keys), contentOf(model), `the proposer after round ${round}`);
    t.is(contentOf(successor), contentOf(model), `a successor after round ${round}`);
    if (random.below(journalling.isInCheckpoint ? 10 : 40) !== 0 && keys.stored.top === undefined) continue;
    seen[journalling.isInCheckpoint ? 'deathsInCheckpoint' : 'deathsBetween']++;
    writer = replica.newWriter(4096);
    journalling = new Journalling(open(replica.root as Collection, writer.reader), journalling.replayFuel, 4096);
  }
  t.true(
    Object.values(seen).every((count) => count >= 3),
    JSON.stringify(seen),
  );
});

test('a root with buckets has no node where an older release reads one, so that it refuses the root', (t) => {
  const proposer = new DatabaseProposer(new Replica(), 1e6);
  proposer.round((database) => database.setString('key', 'value', 0));
  const body = new PageBodyParser(encodeRoot({ collection: proposer.replica.root, replies: [] }));
  body.text(COLLECTION_SUMMARY_BYTES);
  t.throws(() => body.node());
});

test('a checkpoint can read the pages that it has just written, also those too long for the cache', (t) => {
  const proposer = new DatabaseProposer(new Replica(), 1e6);
  proposer.round((database) => [...'abcdef'].map((name) => database.setString(name.repeat(4096), 'value', 7)));
  proposer.settle();
  t.like(proposer.replica.root, { levels: [], facts: { keys: 6, dueMs: 7 } });
});
