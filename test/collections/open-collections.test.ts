import test from 'ava';
import type { AtomicDatabase } from '../../src/collections/atomic-database.js';
import type { Collection } from '../../src/collections/collection.js';
import { OpenCollections, REPLAY_FUEL_MAX } from '../../src/collections/open-collections.js';
import { PageReader } from '../../src/collections/page-reader.js';
import { PageWriter } from '../../src/collections/page-writer.js';
import { PageNameGenerator } from '../../src/model/page.js';
import { Span } from '../../src/model/span.js';

test('a proposer replays only the pages that a rival has added, and everything after a lost round', (t) => {
  const stored = new Map<string, string>();
  const pages = new PageReader({ read: (name) => stored.get(name) });
  const names = new PageNameGenerator(1, 1);
  const request = { key: new Span(), hash: 1, isWrite: true };
  let replays = 0;
  const [one, rival] = [1, 2].map(
    () =>
      new OpenCollections({
        pages,
        nowMs: () => 0,
        mayJournal: () => true,
        hasRoomFor: () => true,
        replayFuelMax: REPLAY_FUEL_MAX,
        onReplay: () => replays++,
      }),
  );
  const opened = (at: OpenCollections, root: Collection | undefined) =>
    (root && at.open(request, root, Number.POSITIVE_INFINITY)) ?? at.openEmptyDatabase(request);
  const write = (at: OpenCollections, root: Collection | undefined, key: string): Collection => {
    const [open, writer] = [opened(at, root), new PageWriter(pages, () => names.next(), 65_536)];
    open.keys.setString(key, key, 0);
    open.keys.keepChanges();
    const next = open.commit(writer);
    for (const { name, body } of writer.pages) stored.set(name, body);
    return next;
  };
  let root: Collection | undefined;
  for (let round = 0; round < 100; round++) root = write(round % 11 < 3 ? one : rival, root, `${round}`);
  t.is(replays, 1);
  write(one, root, 'lost');
  root = write(rival, root, '100');
  for (const at of [one, rival])
    t.deepEqual(
      (opened(at, root).keys as AtomicDatabase).scan(0, 999).names,
      Array.from({ length: 101 }, (_, key) => `${key}`),
    );
  t.is(replays, 2);
});
