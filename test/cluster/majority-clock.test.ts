import test from 'ava';
import { CLOCKS_AGREE_MS, MajorityClock, type ReportedClock } from '../../src/cluster/links/majority-clock.js';

const NOON_MS = Date.UTC(2030, 0, 1, 12);
const HOUR_MS = 3_600_000;
/** What the monotonic clock shows at noon. */
const NOW_MS = 50_000;

/** A majority clock whose local clock is `aheadMs` past noon, with fresh readings of the `others`. */
function clockOf(aheadMs: number, others: readonly number[], overrides: Partial<ReportedClock> = {}): MajorityClock {
  const clock = new MajorityClock({ monotonicMs: () => NOW_MS, wallMs: () => NOON_MS + aheadMs });
  const readings = others.map((ms) => ({
    wallMs: NOON_MS + ms,
    requestedMs: NOW_MS,
    heardMs: NOW_MS,
    isRecent: true,
    ...overrides,
  }));
  clock.update(readings, NOW_MS);
  return clock;
}

/** The offsets from noon of the clock for expiry (`wallMs`) and of the clock that starts a time to live (`beginMs`). */
function errors(clock: MajorityClock): [over: number, begin: number] {
  return [clock.wallMs() - NOON_MS, clock.beginMs() - NOON_MS];
}

test('the local clock is used unchanged while the clocks agree', (t) => {
  for (const others of [[], [0], [0, 0], [-300, 200], [0, 0, 0, 0]]) {
    const [over, begin] = errors(clockOf(0, others));
    t.true(over >= 0 && over <= 200);
    t.true(Math.abs(begin) <= 300);
  }
  t.deepEqual(errors(clockOf(0, [-900, -1100])).at(0), 0, 'what was told is a second old');
});

test('one wrong clock among three or more has no effect, whether local or remote', (t) => {
  for (const wrongMs of [-24 * HOUR_MS, -HOUR_MS, HOUR_MS, 24 * HOUR_MS]) {
    for (const right of [2, 3, 4]) {
      const others = Array.from({ length: right }, () => 0);
      const inOwn = errors(clockOf(wrongMs, others));
      const inOther = errors(clockOf(0, [wrongMs, ...others.slice(1)]));
      for (const errorMs of [...inOwn, ...inOther]) t.true(Math.abs(errorMs) <= CLOCKS_AGREE_MS, `${errorMs}`);
    }
  }
});

test('with two nodes, one wrong clock can make values expire later but never earlier', (t) => {
  for (const wrongMs of [-HOUR_MS, HOUR_MS]) {
    for (const clock of [clockOf(wrongMs, [0]), clockOf(0, [wrongMs])]) {
      const [over, begin] = errors(clock);
      t.true(over <= CLOCKS_AGREE_MS);
      t.true(begin >= -CLOCKS_AGREE_MS);
    }
  }
});

test('values do not expire early when the monotonic clock jumps together with the local wall clock', (t) => {
  let aheadMs = 0;
  const clock = new MajorityClock({ monotonicMs: () => NOW_MS + aheadMs, wallMs: () => NOON_MS + aheadMs });
  const readings = [0, 0].map(() => ({ wallMs: NOON_MS, requestedMs: NOW_MS, heardMs: NOW_MS, isRecent: true }));
  aheadMs = HOUR_MS;
  clock.update(readings, NOW_MS + aheadMs);
  t.is(clock.wallMs(), NOON_MS + CLOCKS_AGREE_MS);
});

test('the last clock reading of a member that stopped answering is advanced by the time elapsed since', (t) => {
  const clock = clockOf(0, [-HOUR_MS, -HOUR_MS], {
    requestedMs: NOW_MS - HOUR_MS,
    heardMs: NOW_MS - HOUR_MS,
    isRecent: false,
  });
  t.deepEqual(errors(clock), [0, 0]);
});

/** Readings that were requested `lateMs` ago, taken `takenMs` ago, and have just arrived. */
function lateClockOf(aheadMs: number, lateMs: number, takenMs: number, isRecent: boolean): MajorityClock {
  return clockOf(aheadMs, [-takenMs, -takenMs], { requestedMs: NOW_MS - lateMs, isRecent });
}

test('delayed clock readings from peers do not alter a correct local clock, whether request or reply was slow', (t) => {
  for (const isRecent of [true, false]) {
    for (const takenMs of [0, 1500, 4000]) {
      const clock = lateClockOf(0, 4000, takenMs, isRecent);
      t.deepEqual(errors(clock), [0, 0]);
      t.is(clock.aheadMs, 0);
    }
  }
});

test('a wrong local clock shortens a time to live by at most the tolerated skew, even if peers answer late', (t) => {
  for (const wrongMs of [-HOUR_MS, HOUR_MS]) {
    for (const takenMs of [0, 4000]) {
      const [over, begin] = errors(lateClockOf(wrongMs, 4000, takenMs, false));
      t.true(over <= CLOCKS_AGREE_MS && begin >= -CLOCKS_AGREE_MS, `${over} and ${begin}`);
    }
  }
});

test('a right clock is not called wrong when the next readings are long in coming, and a wrong one still is', (t) => {
  const old = { requestedMs: NOW_MS - 5001, heardMs: NOW_MS - 5000 };
  t.is(clockOf(0, [-5000, -5000], old).aheadMs, 0);
  t.is(clockOf(0, [-5000, HOUR_MS], old).aheadMs, 0);
  for (const wrongMs of [-HOUR_MS, -3000, 3000, HOUR_MS])
    t.true(Math.abs(clockOf(wrongMs, [-5000, -5000], old).aheadMs - wrongMs) < 5, `${wrongMs}`);
});

/** A node whose clock is `aheadMs` ahead agrees with two right ones, and is then alone for a minute. `jumpMs` moves its clocks meanwhile. */
function isolatedClock(aheadMs: number, jumpMs: { wall: number; monotonic: number }): [over: number, begin: number] {
  const own = { monotonicMs: NOW_MS, wallMs: NOON_MS + aheadMs };
  const clock = new MajorityClock({ monotonicMs: () => own.monotonicMs, wallMs: () => own.wallMs });
  const reading = { wallMs: NOON_MS, requestedMs: NOW_MS, heardMs: NOW_MS, isRecent: true };
  clock.update([reading, reading], NOW_MS);
  own.wallMs += jumpMs.wall;
  own.monotonicMs += jumpMs.monotonic;
  for (let tick = 0; tick < 600; tick++) {
    own.wallMs += 100;
    own.monotonicMs += 100;
    clock.update(tick < 40 ? [reading, reading].map((one) => ({ ...one, isRecent: false })) : [], own.monotonicMs);
  }
  return [clock.wallMs() - NOON_MS - 60_000, clock.beginMs() - NOON_MS - 60_000];
}

test('no value expires early at an isolated node, whether its clock was wrong before or jumps then', (t) => {
  t.deepEqual(isolatedClock(0, { wall: 0, monotonic: 0 }), [0, 0]);
  const cases = [-HOUR_MS, HOUR_MS].flatMap((ms) => [
    isolatedClock(ms, { wall: 0, monotonic: 0 }),
    isolatedClock(ms, { wall: -ms, monotonic: 0 }),
    isolatedClock(0, { wall: ms, monotonic: 0 }),
  ]);
  for (const [over, begin] of [...cases, isolatedClock(0, { wall: HOUR_MS, monotonic: HOUR_MS })])
    t.true(over <= CLOCKS_AGREE_MS + 1000 && begin >= -CLOCKS_AGREE_MS, `${over} and ${begin}`);
});

test('the last server of a cluster goes by its own clock', (t) => {
  const clock = clockOf(HOUR_MS, [0, 0]);
  clock.forgetOthers();
  clock.update([], NOW_MS);
  t.deepEqual(errors(clock), [HOUR_MS, HOUR_MS]);
});
