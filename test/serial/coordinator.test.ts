import { SERIAL_OPERATIONS_MAX } from '@memdb/protocol';
import test from 'ava';
import { NODE_REMOVED } from '../../src/requests/write-errors.js';
import { SerialCoordinator, type SerialCoordinatorOptions } from '../../src/serial/coordinator.js';
import { OperationIdRetention } from '../../src/serial/id-retention.js';
import { DEDUPLICATION_IDS_PER_QUEUED_OPERATION, SERIAL_REMEMBERED_IDS } from '../../src/serial/limits.js';
import { operationOf } from '../harness/support/serial-rounds.js';

const USUAL = SERIAL_REMEMBERED_IDS + DEDUPLICATION_IDS_PER_QUEUED_OPERATION;

test('keys keep many ids for deduplication, within a node-wide budget', (t) => {
  const memory = new OperationIdRetention(SERIAL_OPERATIONS_MAX);
  const remembered = (held: number): number => memory.maxIdsToKeep(1, held);
  for (let round = 0; round < 1000; round++) t.is(remembered(USUAL), SERIAL_OPERATIONS_MAX, 'none carries more yet');
  for (let sweep = 0; sweep < 3; sweep++) {
    const rounds = Array.from({ length: 100 }, () => remembered(SERIAL_OPERATIONS_MAX));
    const long = rounds.filter((most) => most === SERIAL_OPERATIONS_MAX).length;
    t.true(long >= 20 && long <= 30, `${long} of 100 rounds between two sweeps carry all`);
    t.is(rounds.at(-1), USUAL);
    memory.sweep(0, 1);
  }
});

test('a failed serial read reports "not applied", even for an error that gives a write an unknown outcome', (t) => {
  const outcomes: string[] = [];
  const coordinator = new SerialCoordinator({
    sets: { sets: [] },
    machine: {},
    store: { lastLsn: 0 },
    ballots: { requirePrepareForAllKeys: () => {} },
    telemetry: { counter: () => ({ value: 0 }) },
    replies: {
      error: (_target: object, _opcode: number, _correlation: number, { outcome }: { outcome: string }) =>
        outcomes.push(outcome),
    },
  } as unknown as SerialCoordinatorOptions);
  for (const task of ['sum', 'add'] as const) {
    const operation = Object.assign(operationOf(task), { target: {} });
    operation.onProposed();
    coordinator.fail(operation, NODE_REMOVED);
  }
  t.deepEqual(outcomes, ['not-applied', 'unknown']);
});
