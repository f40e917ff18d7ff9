import test from 'ava';
import {
  CONFLICT_AGE_MS_MAX,
  CONFLICT_VALUE_BYTES_MAX,
  CONFLICTS_KEPT,
  CONFLICTS_PER_SECOND_MAX,
  ConflictLog,
  type KeyVersionInBuffer,
} from '../../src/keys/conflict-log.js';
import { RecordKind } from '../../src/model/record.js';
import type { Turn } from '../../src/ports/turn.js';

function version(counter: number, text: string, kind: number = RecordKind.value): KeyVersionInBuffer {
  const bytes = new Uint8Array(Buffer.from(`..${text}`));
  return { counter, node: 1, kind, bytes, valueStart: 2, valueLength: text.length };
}

const key = new Uint8Array(Buffer.from('-key-'));

test('the conflict log copies both versions of a conflict, and records a deletion without a value', (t) => {
  const log = new ConflictLog({ nowMs: 5000, wallMs: 9 } as Turn);
  const winner = version(8, 'new');
  log.recordConflict(key, 1, 3, winner, version(7, 'old', RecordKind.tombstone));
  winner.bytes.fill(0);
  const [conflict] = log.list().conflicts;
  t.is(Buffer.from(conflict?.key ?? []).toString(), 'key');
  t.is(Buffer.from(conflict?.winner.value ?? []).toString(), 'new');
  t.deepEqual(conflict?.loser, { counter: 7, node: 1, value: undefined, valueBytes: 0 });
  t.is(conflict?.atMs, 9);
});

test('the conflict log is bounded in number, bytes and rate, and lists the newest first', (t) => {
  const turn = { nowMs: 0, wallMs: 0 };
  const log = new ConflictLog(turn as Turn);
  let noted = 0;
  for (let second = 1; second <= 10; second++) {
    turn.nowMs = second * 1000;
    for (let attempt = 0; attempt < 100; attempt++) {
      if (!log.isWithinRateLimit()) continue;
      log.recordConflict(key, 0, 5, version(++noted, 'x'.repeat(1000)), version(0, 'y'));
    }
  }
  t.is(noted, 10 * CONFLICTS_PER_SECOND_MAX);
  const list = log.list().conflicts;
  t.is(list.length, CONFLICTS_KEPT);
  t.is(list[0]?.winner.counter, noted);
  t.is(list[0]?.winner.value?.length, CONFLICT_VALUE_BYTES_MAX);
  t.is(list[0]?.winner.valueBytes, 1000);
});

test('the conflict log drops entries after a day and reports the period it covers, despite clock jumps', (t) => {
  const turn = { nowMs: 1000, wallMs: 501_000 };
  const log = new ConflictLog(turn as Turn);
  const at = (nowMs: number): void => {
    turn.nowMs = nowMs;
    turn.wallMs = 500_000 + nowMs;
  };
  const note = (counter: number): void => log.recordConflict(key, 0, 5, version(counter, 'x'), version(0, 'y'));
  const counters = (): number[] => log.list().conflicts.map(({ winner }) => winner.counter);
  at(5000);
  t.is(log.list().sinceMs, 501_000, 'this log began then');
  note(1);
  at(9000);
  note(2);
  at(5000 + CONFLICT_AGE_MS_MAX);
  t.deepEqual(counters(), [2, 1]);
  t.is(log.list().sinceMs, 505_000, 'a day ago');
  at(5001 + CONFLICT_AGE_MS_MAX);
  t.deepEqual(counters(), [2]);
  turn.wallMs += 3_600_000;
  t.is(log.list().sinceMs, 505_001 + 3_600_000, 'by the clock as it is now');
  turn.wallMs -= 3_600_000;
  for (let counter = 3; counter < 3 + CONFLICTS_KEPT; counter++) note(counter);
  t.is(log.list().conflicts.length, CONFLICTS_KEPT);
  t.is(log.list().sinceMs, 509_000, 'the second one had to make room');
});
