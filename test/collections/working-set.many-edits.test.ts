import { CollectionType } from '@memdb/protocol';
import test from 'ava';
import { Entry } from '../../src/collections/entry.js';
import { Hash } from '../../src/collections/hash.js';
import { replayEdits } from '../../src/collections/journal.js';
import { JournalRecords } from '../../src/collections/journal-records.js';
import { memberKey } from '../../src/collections/member-key.js';
import { OneKey } from '../../src/collections/one-key.js';
import { NO_PAGES, PageReader } from '../../src/collections/page-reader.js';
import { Tree } from '../../src/collections/tree.js';
import { CHILDLESS_PAGE_PREFIX, PageBodyParser } from '../../src/collections/tree-node.js';
import { mapMembers } from '../../src/redis/commands/collections/members.js';

test('commands with any number of edits are taken back, and keep few steps for that', (t) => {
  const keys = new OneKey(new PageReader(NO_PAGES), Entry.absent());
  const content = () => {
    const entries: string[] = [];
    keys.get()?.tree?.each(0, Number.POSITIVE_INFINITY, (key, value) => entries.push(`${key}=${value}`));
    return entries.join();
  };
  const states = [300, 63, 64, 65, 2000, 1].map((edits) => {
    const before = { mark: keys.mark, content: content() };
    keys.edit('', CollectionType.set, (tree) => {
      for (let at = 0; at < edits; at++) {
        if (at % 9 === 8) tree.cut(0, 1 + (at % 2));
        else tree.put(`${(at * edits) % 701}`.padStart(28 + (at % 9), '.'), `${edits}`);
      }
    });
    t.true(keys.mark - before.mark < 100);
    return before;
  });
  for (const state of states.reverse()) {
    keys.undo(state.mark);
    t.is(content(), state.content);
  }
});

test('very many members are visited in the order of the tree, equal ones and the results in their own', (t) => {
  const words = Array.from({ length: 6000 }, (_, at) => [`field${at % 5000}`, `${at}`]).flat();
  const values = new Map<string, string>();
  const areNew = mapMembers(
    new Tree(new PageReader(NO_PAGES)),
    words,
    (field, at) => values.size < values.set(field, words[at + 1]).size,
    2,
  );
  t.deepEqual([areNew.lastIndexOf(true), areNew.indexOf(false), values.get('field7')], [4999, 5000, '5007']);
  const hashes = [...values.keys()].map((field) => memberKey(field).slice(0, 3));
  t.is(hashes.join(), hashes.toSorted().join());
});

test('after an undo is given up, later writes are still taken back, and earlier ones never by half', (t) => {
  const keys = new OneKey(new PageReader(NO_PAGES), Entry.absent());
  keys.setString('', 'kept', 0);
  keys.giveUpUndo(0);
  const { mark } = keys;
  keys.setString('', 'undone', 0);
  keys.undo(mark);
  t.is(keys.get()?.text, 'kept');
  t.throws(() => keys.undo(0), { message: /very many writes/ });
});

test('a hash whose first expiry is replayed from a journal has it', (t) => {
  const keys = new OneKey(new PageReader(NO_PAGES), Entry.absent());
  const replayed = new Hash(new Tree(keys.pages));
  const journal = new JournalRecords(65_536);
  keys.journal = journal;
  const times = [0, 5000].map((atMs) => {
    keys.edit('', CollectionType.hash, (tree) => new Hash(tree).set(memberKey('field'), 'value', atMs));
    replayEdits(new PageBodyParser(CHILDLESS_PAGE_PREFIX + journal.take()[0].text), replayed.tree);
    return replayed.times?.firstMs;
  });
  t.deepEqual(times, [undefined, 5000]);
});
