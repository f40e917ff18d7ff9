import {
  type AppliedOperation,
  clientOperationId,
  listOperations,
  type OperationId,
  packOperations,
  SerialVerdict,
  viewOf,
} from '@memdb/protocol';
import { SerialHead } from '@memdb/protocol/internal';
import test from 'ava';
import { DeduplicationList } from '../../src/serial/remembered-operations.js';
import { operationOf } from '../harness/support/serial-rounds.js';

/** The operation of a client that made the version with this counter. */
function operation(counter: number, verdict: number = SerialVerdict.applied): AppliedOperation {
  return { id: clientOperationId(counter - 1, 1, 2), stamp: { counter, node: 1 }, verdict };
}

function remembering(operations: readonly AppliedOperation[], hasNumbers = false): DeduplicationList {
  const bytes = packOperations(operations);
  const remembered = new DeduplicationList();
  remembered.load(bytes, viewOf(bytes), 0, operations.length, hasNumbers);
  return remembered;
}

function countersOf({ span }: DeduplicationList): number[] {
  return listOperations(span.copy()).map(({ stamp }) => stamp.counter);
}

const hundred: readonly number[] = Array.from({ length: 100 }, (_, index) => 10 * (index + 1));

test("a key's deduplication list shrinks to its limit by at most four ids for each new operation", (t) => {
  const head = new SerialHead();
  const remembered = remembering(hundred.map((counter) => operation(counter)));
  for (const counter of [1001, 1002]) {
    remembered.add(operationOf('change', operation(counter).id), SerialVerdict.applied, counter, 1);
  }
  remembered.dropOldestIds(head, 1000, 0, 2);
  t.deepEqual(countersOf(remembered), [...hundred, 1001, 1002]);
  t.deepEqual([head.forgotten, head.forgottenRetries, remembered.inferHighestDroppedId(head)], [0, 0, 0]);
  remembered.dropOldestIds(head, 63, 0, 2);
  t.deepEqual(countersOf(remembered), [...hundred.slice(8), 1001, 1002]);
  t.deepEqual([head.forgotten, head.forgottenRetries], [0, 80]);
  // Format 1 marked dropped ids by a `forgotten` of 1.
  t.is(remembered.inferHighestDroppedId(Object.assign(new SerialHead(), { forgotten: 1 })), 90);
  remembered.dropOldestIds(head, 92, 0, 2);
  t.is(remembered.count, 92);
});

test("a key's deduplication list keeps all recent ids, and drops old ones until eight remain", (t) => {
  const head = new SerialHead();
  const remembered = remembering(hundred.map((counter) => operation(counter)));
  remembered.dropOldestIds(head, 1000, 305, 100);
  t.deepEqual(countersOf(remembered), hundred.slice(30));
  remembered.dropOldestIds(head, 1000, 5000, 100);
  t.deepEqual(countersOf(remembered), hundred.slice(92));
  remembered.dropOldestIds(head, 1000, 5000, 100);
  t.is(remembered.count, 8);
});

test('a key drops all old node-assigned operation ids, which clients never query', (t) => {
  const id = (sequence: number): OperationId => ({ sequence, sessionLow: 2, sessionHigh: 1 });
  const remembered = remembering(hundred.map((counter) => ({ ...operation(counter), id: id(counter - 1) })));
  remembered.dropOldestIds(new SerialHead(), 1000, 5000, 100);
  t.is(remembered.count, 0);
});

test('the id of a recent failed or cancelled operation is kept, even if the version that it read is old', (t) => {
  for (const [verdict, counter] of [
    [SerialVerdict.failed, 5],
    [SerialVerdict.cancelled, 0],
  ]) {
    const head = new SerialHead();
    const remembered = remembering(
      hundred.map((sequence) => ({ id: clientOperationId(sequence, 1, 2), stamp: { counter, node: 1 }, verdict })),
    );
    remembered.dropOldestIds(head, 1000, 10, 100);
    t.is(head.forgotten, 0);
    remembered.dropOldestIds(head, 1000, 305, 100);
    t.deepEqual([head.forgotten, head.forgottenRetries], [300, 300]);
  }
});

test('a key records the highest dropped operation id whose delayed first attempt may still arrive', (t) => {
  const head = new SerialHead();
  remembering(hundred.map((counter) => operation(counter, SerialVerdict.repeated))).dropOldestIds(head, 10, 0, 5);
  t.is(head.forgotten, 199);
});

test('a counter keeps the result of each Paxos add until the id of that add is dropped', (t) => {
  const remembered = remembering([], true);
  const named = (counter: number) => operationOf('add', operation(counter).id);
  for (let count = 1; count <= 20; count++) {
    remembered.numbers[remembered.add(named(10 * count), SerialVerdict.applied, 10 * count, 1)] = BigInt(count);
  }
  remembered.dropOldestIds(new SerialHead(), 12, 0, 20);
  t.is(remembered.find(named(80)), -1);
  t.is(remembered.numbers[remembered.find(named(90))], 9n);
  t.is(remembered.numbers[remembered.find(named(200))], 20n);
  t.is(remembered.count, 12);
});

test('a key drops an operation id early only if its sender reports it as answered without a retry', (t) => {
  const { applied, repeated, failed, cancelled } = SerialVerdict;
  const client = 2 ** 31 + 5;
  // Sequence, the halves of the session, verdict, and who may drop it.
  const rows = [
    [10, 2, 1, applied, 'nobody'],
    [11, 2, 1, applied, 'node'],
    [12, 2, 7, applied, 'node'],
    [13, 3, 1, applied, 'nobody'],
    [14, 2, 0, applied, 'nobody'],
    [15, 2, client, applied, 'client'],
    [16, 2, client + 1, applied, 'nobody'],
    [17, 2, 1, repeated, 'nobody'],
    [18, 2, 1, failed, 'nobody'],
    [19, 2, client, cancelled, 'nobody'],
    [20, 2, 1, applied, 'node'],
    [21, 2, 1, applied, 'nobody'],
  ] as const;
  for (const [sender, sessionHigh] of [
    ['node', 1],
    ['client', client],
  ] as const) {
    const remembered = remembering(
      rows.map(([sequence, sessionLow, high, verdict]) => ({
        ...operation(sequence, verdict),
        id: { sequence, sessionLow, sessionHigh: high },
      })),
      true,
    );
    remembered.numbers.set(rows.map(([sequence]) => BigInt(sequence)));
    const reporting = operationOf('change', { sequence: 30, sessionLow: 2, sessionHigh });
    remembered.dropAnsweredIds(Object.assign(reporting, { answeredAbove: 10, answeredUpTo: 20 }));
    const kept = rows.filter((row) => row[4] !== sender).map(([sequence]) => sequence);
    t.deepEqual(countersOf(remembered), kept, sender);
    t.deepEqual([...remembered.numbers.subarray(0, remembered.count)].map(Number), kept, sender);
  }
});
