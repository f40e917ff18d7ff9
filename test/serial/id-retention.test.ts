import { SerialVerdict } from '@memdb/protocol';
import { SerialHead } from '@memdb/protocol/internal';
import test from 'ava';
import { OperationIdRetention } from '../../src/serial/id-retention.js';
import { DeduplicationList } from '../../src/serial/remembered-operations.js';

test("a burst of recent ids that overfills a key's list drops none of another client", (t) => {
  const remembered = new DeduplicationList();
  const idOf = (client: number, sequence: number) => ({ sequence, sessionLow: client, sessionHigh: -1 }) as never;
  remembered.add(idOf(1, 1), SerialVerdict.applied, 1, 1);
  for (let at = 1; at <= 150; at++) remembered.add(idOf(2, at), SerialVerdict.applied, 1 + at, 1);
  new OperationIdRetention(1023).trim({ head: new SerialHead(), remembered } as never, 100, 150);
  t.true(remembered.count <= 100, `${remembered.count} ids`);
  t.is(remembered.find(idOf(1, 1)), 0);
});
