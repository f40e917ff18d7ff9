import test from 'ava';
import { simulateReconnects } from '../harness/simulator/run/simulate-reconnects.js';

test('all clients reconnect to a node that they dial at once, however long their handshakes take together', (t) => {
  for (const seed of [1, 2]) t.deepEqual(simulateReconnects({ seed }).broken, [], `seed ${seed}`);
});
