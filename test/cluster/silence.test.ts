import test from 'ava';
import { Silence } from '../../src/cluster/health/silence.js';

/** A peer that was last heard on its own connection. The sweeps come every 30 ms, as under load. */
function quietPeer() {
  const peer = { caller: { session: { heardMs: 10 } } as { session: { heardMs: number } } | undefined };
  const link = { isUp: true, heardMs: 5, retainedBytes: 0, roundTrip: { ms: 0 }, ping() {}, isClockPollDue() {} };
  const silence = new Silence(peer);
  let nowMs = 10;
  const sweepFor = (ms: number) => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 30) silence.sweep(link as never, nowMs, true, 80);
  };
  const speak = () => {
    link.heardMs = nowMs;
    sweepFor(30);
  };
  return { peer, silence, sweepFor, speak, lasts: () => silence.lasts(link as never) };
}

test('a pause earns a peer patience, and a freeze earns it none', (t) => {
  const [pausing, frozen] = [quietPeer(), quietPeer()];
  pausing.sweepFor(300);
  pausing.speak();
  t.is(pausing.silence.patience.ms, 400);
  frozen.sweepFor(2400);
  frozen.speak();
  t.is(frozen.silence.patience.ms, 0);
});

test('the end of its own connection is no sign of life of a silent peer', (t) => {
  const { peer, silence, sweepFor, lasts } = quietPeer();
  sweepFor(2000);
  peer.caller = undefined;
  sweepFor(30);
  t.true(lasts());
  t.is(silence.patience.ms, 0);
});
