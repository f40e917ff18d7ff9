import test from 'ava';
import { SerialStage } from '../harness/simulator/world/serial-stage.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';

test('a deletion is not purged while a new replica of its partition still has the value', (t) => {
  const stage = new SerialStage(1, { hasAntiEntropy: true });
  const { cluster, session, world, replicas } = stage;
  const { key, hash, view, bytes } = stage.key;
  const reconfiguration = new SimReconfiguration(cluster);
  t.is(session.set('n1', key, 'v').error, undefined);
  reconfiguration.begin('n1', [reconfiguration.joinOf('n4'), reconfiguration.leaveOf(replicas[2])], cluster.names);
  reconfiguration.awaitComplete(cluster.names);
  t.true(stage.store('n4').lookup(hash, view, 0, bytes.length));
  stage.isolate('n4');
  t.is(session.delete('n1', key).error, undefined);
  t.false(stage.purgeFor(5000));
  world.heal();
  reconfiguration.commit('n1', cluster.names);
  reconfiguration.awaitDrained(replicas[2]);
  t.true(stage.purgeFor(5000));
  t.true(session.get('n4', key).absent);
});
