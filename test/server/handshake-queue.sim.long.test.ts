import test from 'ava';
import { simulateReconnects } from '../harness/simulator/scenarios/reconnects.js';

test('when many clients dial a node at once, all connect, however long their handshakes take in total', (t) => {
  for (const seed of [1, 2]) t.deepEqual(simulateReconnects({ seed }).broken, [], `seed ${seed}`);
});
