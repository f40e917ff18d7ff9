import test from 'ava';
import { Ballots } from '../../src/serial/ballots.js';

test('purges wait for a late proposal, also when another key has taken the note of its Prepare', (t) => {
  const isPausedAfter = (...prepares: [hash: number, counter: number][]) => {
    const ballots = new Ballots(1, 0);
    for (const [hash, counter] of prepares) ballots.onPrepare(hash, { counter, node: 1 }, 0);
    ballots.onAcceptTooLate(7, 100, 3000);
    return [6500, 60_000].map((nowMs) => ballots.isPurgePaused(0, nowMs));
  };
  t.deepEqual(isPausedAfter([7, 100]), [true, false]);
  t.deepEqual(isPausedAfter([7, 100], [7 + 4096, 101]), [true, false]);
  t.deepEqual(isPausedAfter([7, 100], [7, 101]), [false, false], 'a later ballot has replaced it');
});
