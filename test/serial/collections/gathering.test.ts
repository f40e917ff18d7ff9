import test from 'ava';
import type { Timers } from '../../../src/ports/timers.js';
import type { Turn } from '../../../src/ports/turn.js';
import { Gathering, SenderHistory } from '../../../src/serial/collections/gathering.js';

function twoSenders() {
  const state = { nowMs: 1, gathered: 0, timerMs: 0, onTimer: () => {} };
  const timers = {
    start: (timerMs: number, onTimer: () => void) => Object.assign(state, { timerMs, onTimer }),
    stop: () => {},
  };
  const gathering = new Gathering(timers as unknown as Timers, state as unknown as Turn, () => state.gathered++);
  const [quick, other] = [new SenderHistory(), new SenderHistory()];
  /** Answers both after a batch of 1 ms. Returns whether the next is held once the quick one is back. */
  const answer = (): boolean => {
    for (const sender of [quick, other]) gathering.onAnswered(sender, state.nowMs - 1);
    gathering.onSent(quick);
    return gathering.holdsBatch();
  };
  const heldBatches = (count: number, delayMs: (at: number) => number): number =>
    Array.from({ length: count }, (_, at) => {
      const isHeld = answer();
      state.nowMs += delayMs(at);
      gathering.onSent(other);
      return isHeld;
    }).filter(Boolean).length;
  return { state, gathering, answer, heldBatches };
}

test('a batch waits for a sender that has always returned at once, until it is back', (t) => {
  const { state, gathering, heldBatches } = twoSenders();
  t.deepEqual([heldBatches(20, () => 1), state.gathered, gathering.holdsBatch()], [12, 12, false]);
});

test('no batch waits for a sender that pauses after a few commands', (t) => {
  t.is(
    twoSenders().heldBatches(100, (at) => (at % 5 === 0 ? 50 : 1)),
    0,
  );
});

test('a sender that has gone holds up one batch, for three times the duration of the last', (t) => {
  const { state, gathering, answer, heldBatches } = twoSenders();
  heldBatches(8, () => 1);
  t.true(answer());
  state.onTimer();
  t.deepEqual([state.timerMs, state.gathered, gathering.holdsBatch()], [3, 1, false]);
});
