import test from 'ava';
import * as fc from 'fast-check';
import { AnsweredIds } from '../../src/serial/answered-ids.js';
import { SerialOperation } from '../../src/serial/operation.js';

function begin(ids: AnsweredIds, sequence: number): SerialOperation {
  const operation = Object.assign(new SerialOperation(), { sequence });
  ids.trackOperation(operation);
  return operation;
}

test('the range of operation ids reported as answered grows even if the answers come out of order', (t) => {
  const ids = new AnsweredIds(10);
  for (const sequence of [11, 13, 14]) begin(ids, sequence);
  ids.onOperationEnded(13, true);
  t.is(begin(ids, 15).answeredUpTo, 0);
  ids.onOperationEnded(11, true);
  t.like(begin(ids, 16), { answeredAbove: 10, answeredUpTo: 13 });
});

test('the range of answered ids never includes an id that is in flight, or ended without an answer', async (t) => {
  const step = fc.oneof(fc.constant(undefined), fc.tuple(fc.nat(), fc.constantFrom(true, true, true, false)));
  const property = fc.property(fc.array(step, { maxLength: 200, size: 'max' }), (steps) => {
    const ids = new AnsweredIds(0);
    const [open, unanswered]: number[][] = [[], []];
    for (const [at, ending] of steps.entries()) {
      if (ending === undefined || open.length === 0) {
        const { answeredAbove, answeredUpTo } = begin(ids, at + 1);
        open.push(at + 1);
        if ([...open, ...unanswered].some((id) => id > answeredAbove && id <= answeredUpTo)) return false;
        continue;
      }
      const [sequence] = open.splice(ending[0] % open.length, 1);
      ids.onOperationEnded(sequence, ending[1]);
      if (!ending[1]) unanswered.push(sequence);
    }
    return true;
  });
  await t.notThrowsAsync(() => fc.assert(property));
});
