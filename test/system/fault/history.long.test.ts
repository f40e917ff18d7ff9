import test from 'ava';
import { checkLines } from '../../harness/history/check-lines.js';
import { decodeHistory, encodeHistory, type HistoryLine } from '../../harness/history/history-line.js';
import { runHistory } from '../../harness/history/run-history.js';

test('serial operations of 8 clients on 5 processes are linearizable under kills and partitions', async (t) => {
  const { lines, faults, uncut } = await runHistory(t, {
    nodes: 5,
    clients: 8,
    milliseconds: 4_000,
    operationsMin: 200,
  });
  if (uncut !== undefined) t.log(`no links were cut: ${uncut}`);
  t.deepEqual(checkLines(decodeHistory(encodeHistory(lines))), []);
  t.log(`${lines.length} operations, faults: ${JSON.stringify(faults)}`);
});

test('the linearizability checker rejects a lost add, and a limit that is passed', (t) => {
  const line = (start: number, rest: Pick<HistoryLine, 'operation' | 'arguments' | 'result'>): HistoryLine => {
    return { process: 0, key: 'c', outcome: 'ok', start, end: start + 1, ...rest };
  };
  const add = line(1, { operation: 'counter.add', arguments: { amount: 5 }, result: { sum: 5 } });
  const get = (sum: number) => line(3, { operation: 'counter.get', arguments: {}, result: { sum } });
  const tryAdd = (applied: boolean) =>
    line(3, { operation: 'counter.tryAdd', arguments: { amount: 1, max: 5 }, result: { applied } });
  t.deepEqual(
    [get(5), get(0), tryAdd(false), tryAdd(true)].map((next) => checkLines([add, next]).length),
    [0, 1, 0, 1],
  );
});

test('the linearizability checker rejects a lost write and an impossible compare-and-set', (t) => {
  const line = (start: number, rest: Pick<HistoryLine, 'operation' | 'arguments' | 'result'>): HistoryLine => {
    return { process: 0, key: 'k', outcome: 'ok', start, end: start + 1, ...rest };
  };
  const set = line(1, { operation: 'set', arguments: { value: 'a' }, result: null });
  const lost = line(3, { operation: 'get', arguments: {}, result: { value: null } });
  const failed = line(3, {
    operation: 'cas',
    arguments: { expected: 'a', next: 'b' },
    result: { applied: false, actual: 'c' },
  });
  t.deepEqual(checkLines([set]), []);
  t.is(checkLines([set, lost]).length, 1);
  t.is(checkLines([set, failed]).length, 1);
  t.deepEqual(checkLines([{ ...set, outcome: 'not-applied' }, lost]), []);
  t.deepEqual(checkLines([{ ...set, outcome: 'unknown', end: null }, lost]), []);
});

test('the linearizability checker rejects a burst whose calls have changed places', (t) => {
  const line = (start: number, rest: Pick<HistoryLine, 'operation' | 'arguments' | 'result'>): HistoryLine => {
    return { process: 0, key: 'k', outcome: 'ok', start, end: 10, ...rest };
  };
  const unseen = line(0, { operation: 'set', arguments: { value: 'unseen' }, result: null });
  const pairs = [
    [
      line(1, { operation: 'get', arguments: {}, result: { value: 'a' } }),
      line(2, { operation: 'set', arguments: { value: 'a' }, result: null }),
      { ...unseen, outcome: 'unknown', end: null } as const,
    ],
    [
      line(1, { operation: 'counter.get', arguments: {}, result: { sum: 5 } }),
      line(2, { operation: 'counter.add', arguments: { amount: 5 }, result: { sum: 5 } }),
    ],
  ];
  for (const [read, write, ...others] of pairs) {
    t.is(checkLines([...others, read, write]).length, 0);
    t.is(checkLines([...others, read, { ...write, after: read.start }]).length, 1);
  }
});
