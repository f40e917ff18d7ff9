import test from 'ava';
import { SerialStage } from '../harness/simulator/world/serial-stage.js';

test('a write that no other replica acknowledges ends as unknown at its deadline', (t) => {
  const stage = new SerialStage(1);
  const { world, session, key } = stage;
  for (const name of ['n2', 'n3']) stage.stall('n1', name);
  const begunMs = world.nowMs;
  t.like(session.set('n1', key.key, 'value').error, { code: 'timeout', outcome: 'unknown' });
  t.is(Math.round((world.nowMs - begunMs) / 1000), 2);
});
