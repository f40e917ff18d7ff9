import { Namespace, Opcode, SerialContent } from '@memdb/protocol';
import { NO_BASE } from '@memdb/protocol/internal';
import test from 'ava';
import { NO_PAGES, PageReader } from '../../src/collections/page-reader.js';
import { PageWriter } from '../../src/collections/page-writer.js';
import { Condition, Effect, Expiry, Returns } from '../../src/model/change.js';
import { FORMAT_HIGHEST } from '../../src/model/cluster-format.js';
import type { LamportClock } from '../../src/model/lamport-clock.js';
import { RecordKind } from '../../src/model/record.js';
import { type ApplyContext, applyOperation } from '../../src/serial/apply.js';
import { CollectionDraft } from '../../src/serial/collections/collection-draft.js';
import { SerialOperation } from '../../src/serial/operation.js';
import type { FoundRecord } from '../../src/storage/index/found-record.js';
import { writeOf } from '../harness/support/serial-rounds.js';

const STAMPER = {
  sets: { format: FORMAT_HIGHEST },
  machine: { holdsBack: () => false },
  self: 1,
  store: {},
  lamport: { next: () => 100 } as unknown as LamportClock,
} as unknown as ApplyContext;

/** An opening on the plain value that node 2 has stamped 50. */
function opening(): CollectionDraft {
  const bytes = Buffer.from('base');
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const found = {
    kind: RecordKind.value,
    counter: 50,
    node: 2,
    expiresAtMs: 0,
    bytes,
    view,
    valueStart: 0,
    valueLength: 4,
  };
  const draft = new CollectionDraft(new PageWriter(new PageReader(NO_PAGES), () => '', 0));
  draft.loadPlainVersion(true, found as unknown as FoundRecord, 1);
  return draft;
}

/** Whether a plain delete with this stamp deletes the value when it is resubmitted as a serial operation. */
function deletes(draft: CollectionDraft, sequence: number, node: number): boolean {
  const id = { sequence, sessionLow: node, sessionHigh: 0, opcode: Opcode.delete };
  const operation = Object.assign(new SerialOperation().resetToSetOrDelete(Opcode.delete, 0), id);
  operation.onTriedElsewhere();
  applyOperation(draft, operation, STAMPER);
  return draft.head.content !== SerialContent.value;
}

test('a write resubmitted through Paxos does not overwrite a later write of the same coordinator', (t) => {
  for (const isFirm of [false, true]) {
    const outcomes = [
      [49, 2],
      [50, 2],
      [51, 2],
      [49, 3],
    ].map(([counter, node]) => {
      const draft = opening();
      if (isFirm) draft.makeFirm();
      return deletes(draft, counter, node);
    });
    t.deepEqual(outcomes, [false, false, true, true]);
  }
});

test('a non-Paxos write that a Paxos round built on is not reapplied on retry, even after a failed operation', (t) => {
  const draft = opening();
  const failed = Object.assign(new SerialOperation().reset('change', Namespace.key), {
    sequence: 7,
    sessionHigh: -1,
  });
  failed.change.reset(Condition.absent, Effect.remove, Expiry.keep, Returns.nothing);
  failed.onTriedElsewhere();
  applyOperation(draft, failed, STAMPER);
  draft.makeFirm();
  t.deepEqual([draft.remembered.count, draft.head.baseContent, deletes(draft, 50, 2)], [2, NO_BASE, false]);
});

/** A key that has dropped the ids up to 70, and a function that gives it the attempts of one client. */
function busyKey() {
  const draft = opening();
  draft.makeFirm();
  draft.head.forgottenRetries = 70;
  const attempt = (sequence: number, follows: number, isRepeat: boolean, sessionLow = 9) => {
    const id = { sequence, sessionLow, sessionHigh: -1, opcode: Opcode.delete };
    const operation = Object.assign(new SerialOperation().resetToSetOrDelete(Opcode.delete, 0), id);
    operation.terms.follows = follows;
    if (isRepeat) operation.onTriedElsewhere();
    applyOperation(draft, operation, STAMPER);
    return operation.result.kind;
  };
  return { head: draft.head, attempt };
}

test('the first attempt of a write is refused once its follower has passed its forgotten repeat', (t) => {
  const { attempt } = busyKey();
  t.deepEqual(
    [attempt(60, 0, true), attempt(80, 60, true), attempt(60, 0, false)],
    ['forgotten', 'applied', 'forgotten'],
  );
});

test('a late write is refused once the first attempt of its follower has passed it', (t) => {
  const { attempt } = busyKey();
  t.deepEqual([attempt(80, 60, false), attempt(60, 0, false)], ['applied', 'forgotten']);
});

test('a first attempt whose predecessor is forgotten does not make the ids of other clients too old', (t) => {
  const { attempt } = busyKey();
  t.deepEqual([attempt(80, 60, false), attempt(50, 0, false, 10)], ['applied', 'applied']);
});

test('a write waits for a predecessor that is refused as too old, and comes again with a new id', (t) => {
  const { head, attempt } = busyKey();
  head.forgotten = 65;
  t.deepEqual(
    [attempt(60, 0, false), attempt(80, 60, false), attempt(81, 0, false), attempt(80, 81, false)],
    ['forgotten', 'early', 'applied', 'applied'],
  );
});

test('a write that another replica has forwarded late does not pass a later write of its connection', (t) => {
  const draft = opening();
  draft.makeFirm();
  const attempt = (sequence: number, connection: number) => {
    const operation = writeOf(Uint8Array.of(sequence), { sequence, sessionLow: 2, sessionHigh: connection });
    applyOperation(draft, operation, STAMPER);
    return operation.result.kind;
  };
  t.deepEqual([attempt(70, 1), attempt(60, 1), attempt(61, 2)], ['applied', 'overtaken', 'applied']);
});

/** A key with the value `base`, and a function that gives it one client's attempts to swap that. Each names its predecessor. */
function keyOfSwaps() {
  const draft = opening();
  draft.makeFirm();
  const swap = (sequence: number, expected: string, next: string, { isRepeat = false, isInChain = true } = {}) => {
    const id = { sequence, sessionLow: 9, sessionHigh: -1, opcode: Opcode.cas, valueBytesMax: 2 ** 20 };
    const operation = Object.assign(new SerialOperation().reset('change', Namespace.key), id);
    operation.change.reset(Condition.value, Effect.put, Expiry.keep, Returns.refused);
    operation.change.compared.pointToWholeArray(Buffer.from(expected));
    operation.change.value.pointToWholeArray(Buffer.from(next));
    operation.terms.followedUpTo = isInChain ? sequence : 0;
    operation.terms.follows = sequence === 1 ? 0 : sequence - 1;
    if (isRepeat) operation.onTriedElsewhere();
    applyOperation(draft, operation, STAMPER);
    const { kind, hasValue, value } = operation.result;
    return hasValue ? `${kind} ${Buffer.from(value.subarray())}` : kind;
  };
  return { draft, swap };
}

test('the retry of a failed comparison gets the value that its first attempt found', (t) => {
  for (const found of ['short', 'long'.repeat(100)]) {
    const { swap } = keyOfSwaps();
    t.deepEqual(
      [
        swap(1, 'base', found),
        swap(2, 'wanted', 'x'),
        swap(3, found, 'wanted'),
        swap(2, 'wanted', 'x', { isRepeat: true }),
      ],
      ['applied', `unmet ${found}`, 'applied', `unmet ${found}`],
    );
  }
});

test('the retry of a failed comparison is cancelled if the value that it found was too long to keep', (t) => {
  const { swap } = keyOfSwaps();
  const found = 'x'.repeat(20_000);
  swap(1, 'base', found);
  swap(2, 'wanted', 'x');
  swap(3, found, 'later');
  t.is(swap(2, 'wanted', 'x', { isRepeat: true }), 'cancelled');
});

test('no write passes a failed one whose result the key has not kept', (t) => {
  const { draft, swap } = keyOfSwaps();
  const before = draft.remembered.count;
  t.deepEqual([swap(1, 'wanted', 'x', { isInChain: false }), swap(2, 'base', 'later')], ['unmet base', 'early']);
  t.is(draft.remembered.count, before);
});

test('a key drops a failure that its client reports as answered, unless a retry has arrived', (t) => {
  const { draft, swap } = keyOfSwaps();
  const report = Object.assign(new SerialOperation(), { sessionLow: 9, sessionHigh: -1, answeredUpTo: 2 });
  swap(1, 'wanted', 'x');
  swap(2, 'wanted', 'x');
  swap(2, 'wanted', 'x', { isRepeat: true });
  draft.remembered.dropAnsweredIds(report);
  t.deepEqual(
    [1, 2].map((sequence) => draft.remembered.find(report, sequence) !== -1),
    [false, true],
  );
});

test('a late first attempt is not applied after the comparison of its retry has failed', (t) => {
  const { swap } = keyOfSwaps();
  t.deepEqual(
    [
      swap(1, 'wanted', 'x', { isRepeat: true, isInChain: false }),
      swap(2, 'base', 'wanted'),
      swap(1, 'wanted', 'x', { isInChain: false }),
    ],
    ['unmet base', 'applied', 'unmet base'],
  );
});

test('a late first attempt is refused after the key has dropped the id of its applied retry', (t) => {
  const { draft, swap } = keyOfSwaps();
  t.is(swap(1, 'base', 'x', { isRepeat: true, isInChain: false }), 'applied');
  t.is(swap(2, 'x', 'base', { isInChain: false }), 'applied');
  draft.remembered.dropOldestIds(draft.head, 0, 0, 5);
  t.is(swap(1, 'base', 'x', { isInChain: false }), 'forgotten');
});

test('a change that was proposed twice has the result of the proposal that was decided', (t) => {
  for (const decided of [0, 1]) {
    const operation = writeOf(Buffer.from('new'), { sequence: 7, sessionLow: 9, sessionHigh: -1 });
    operation.valueBytesMax = 2 ** 20;
    operation.change.returns = Returns.before;
    const drafts = ['first', 'second'].map((found, at) => {
      const draft = opening();
      draft.makeFirm();
      draft.value.pointToWholeArray(Buffer.from(found));
      const lamport = { next: () => 100 + at } as unknown as LamportClock;
      applyOperation(draft, operation, { ...STAMPER, lamport });
      operation.onAbandoned(100 + at, STAMPER.self);
      return draft;
    });
    applyOperation(drafts[decided], operation, STAMPER);
    const { counter, value } = operation.result;
    t.deepEqual([counter, `${Buffer.from(value.subarray())}`], decided === 0 ? [100, 'first'] : [101, 'second']);
  }
});
