import test from 'ava';
import { ClockSkewMonitor } from '../../src/cluster/links/clock-watch.js';
import { MajorityClock } from '../../src/cluster/links/majority-clock.js';
import type { PeerLink, PeerLinkContext } from '../../src/cluster/links/peer-link.js';
import { TICK_MS } from '../../src/cluster/links/timing.js';
import { testUuid } from '../harness/support/test-keys.js';

const NOON_MS = Date.UTC(2030, 0, 1, 12);

test('after a pause, a node goes by the clocks of its peers as soon as they answer', (t) => {
  const turn = { nowMs: 0 };
  const clock = new MajorityClock({ monotonicMs: () => turn.nowMs, wallMs: () => NOON_MS + turn.nowMs });
  const links = [1, 2].map((number) => ({
    number,
    isUp: true,
    peer: { identity: testUuid(number) },
    onPingReply() {
      const { nowMs } = turn;
      Object.assign(this, { clock: { wallMs: NOON_MS + nowMs, requestedMs: nowMs, heardMs: nowMs, isRecent: true } });
    },
  })) as unknown as PeerLink[];
  const context = { turn, telemetry: { gauge() {}, log() {} } } as unknown as PeerLinkContext;
  const monitor = new ClockSkewMonitor({ self: testUuid(0), clock, context, links, reachable: () => true });
  const tickAndHear = (afterMs: number) => {
    turn.nowMs += afterMs;
    monitor.tick(turn.nowMs);
    for (const link of links) monitor.onAnswer(link, new DataView(new ArrayBuffer(64)), 0, 64);
  };
  tickAndHear(TICK_MS);
  tickAndHear(TICK_MS);
  tickAndHear(10_000);
  t.is(clock.wallMs(), NOON_MS + turn.nowMs);
});
