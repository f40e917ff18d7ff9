import test from 'ava';
import { freePorts } from './free-ports.js';

test('ports that a test holds are not given out again, even if one block does not have enough', async (t) => {
  const ports = new Set<number>();
  for (let count = 0; count < 20; count++) ports.add(await freePorts(t, 1));
  t.is(ports.size, 20);
});
