import { SerialContent } from '@memdb/protocol';
import test from 'ava';
import { NO_PAGES, PageReader } from '../../src/collections/page-reader.js';
import { PageWriter } from '../../src/collections/page-writer.js';
import { FORMAT_HIGHEST } from '../../src/model/cluster-format.js';
import { type ApplyContext, applyOperation } from '../../src/serial/apply.js';
import { CollectionDraft } from '../../src/serial/collections/collection-draft.js';
import type { FoundRecord } from '../../src/storage/index/found-record.js';
import { writeOf } from '../harness/support/serial-rounds.js';

const CONTEXT = {
  sets: { format: FORMAT_HIGHEST },
  machine: { holdsBack: () => false },
  self: 1,
  store: {},
  lamport: { next: () => 100 },
} as unknown as ApplyContext;

test('a repeated write does not undo a later write of its client that has not named it', (t) => {
  const draft = new CollectionDraft(new PageWriter(new PageReader(NO_PAGES), () => '', 0));
  draft.loadPlainVersion(false, { counter: 0, node: 0 } as FoundRecord, 1);
  draft.makeFirm();
  const session = { sessionLow: 9, sessionHigh: -1 };
  const later = writeOf(Uint8Array.of(1), { sequence: 80, ...session });
  const deletion = writeOf(undefined, { sequence: 60, ...session });
  deletion.terms.followedUpTo = 80;
  deletion.onTriedElsewhere();
  for (const operation of [later, deletion]) applyOperation(draft, operation, CONTEXT);
  t.deepEqual(
    [later.result.kind, deletion.result.kind, draft.head.content],
    ['applied', 'overtaken', SerialContent.value],
  );
});
