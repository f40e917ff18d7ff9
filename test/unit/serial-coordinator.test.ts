import { SERIAL_OPERATIONS_MAX } from '@memdb/protocol';
import test from 'ava';
import { SERIAL_COPIES_MS, SERIAL_REMEMBERED, SERIAL_REMEMBERED_PER_WAITING } from '../../src/model/limits.js';
import { NODE_REMOVED } from '../../src/replies/write-errors.js';
import { SerialCoordinator, type SerialCoordinatorOptions } from '../../src/serial/coordinator.js';

const USUAL = SERIAL_REMEMBERED + SERIAL_REMEMBERED_PER_WAITING;

test('while copies are expected keys remember more, as long as all rounds together do not write many times as much', (t) => {
  const turn = { nowMs: 0 };
  const coordinator = new SerialCoordinator({
    operationsMax: SERIAL_OPERATIONS_MAX,
    turn,
    lamport: { current: 1 },
    telemetry: { counter: () => ({ value: 0 }) },
  } as unknown as SerialCoordinatorOptions);
  const remembered = (held: number): number => coordinator.remembers(1, held).most;
  t.is(remembered(SERIAL_OPERATIONS_MAX), USUAL, 'nothing is expected');
  coordinator.expectCopies();
  for (let round = 0; round < 1000; round++) t.is(remembered(USUAL), SERIAL_OPERATIONS_MAX, 'none carries more yet');
  for (let sweep = 0; sweep < 3; sweep++) {
    const rounds = Array.from({ length: 100 }, () => remembered(SERIAL_OPERATIONS_MAX));
    const long = rounds.filter((most) => most === SERIAL_OPERATIONS_MAX).length;
    t.true(long >= 20 && long <= 30, `${long} of 100 rounds between two sweeps carry all`);
    t.is(rounds.at(-1), USUAL);
    coordinator.sweep(turn.nowMs);
  }
  turn.nowMs = SERIAL_COPIES_MS;
  t.is(remembered(SERIAL_OPERATIONS_MAX), USUAL, 'all is over');
});

test('an operation that changes nothing fails as not applied, whatever the error says about writes', (t) => {
  const outcomes: string[] = [];
  const coordinator = new SerialCoordinator({
    telemetry: { counter: () => ({ value: 0 }) },
    replies: {
      error: (_target: object, _opcode: number, _correlation: number, { outcome }: { outcome: string }) =>
        outcomes.push(outcome),
    },
  } as unknown as SerialCoordinatorOptions);
  for (const kind of ['sum', 'add'])
    coordinator.fail({ target: {}, task: { kind }, isSent: true } as never, NODE_REMOVED);
  t.deepEqual(outcomes, ['not-applied', 'unknown']);
});
