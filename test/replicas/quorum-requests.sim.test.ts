import test from 'ava';
import type { Epochs } from '../../src/cluster/epochs/epochs.js';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SerialStage } from '../harness/simulator/world/serial-stage.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';

test('a read asks again the replicas that were logging the next step of a reconfiguration', (t) => {
  const stage = new SerialStage(1);
  const { cluster, session, key } = stage;
  session.set('n1', key.key, 'value', LEVEL.all);
  const logging = ['n2', 'n3'].map((name) => cluster.node(name).epochs as Epochs);
  for (const epochs of logging)
    Object.defineProperty(epochs, 'isBetweenReconfigurations', { value: true, configurable: true });
  const replies: BareReply[] = [];
  session.to('n1').get(key.key, LEVEL.quorum, (reply) => replies.push(reply));
  stage.wait(200);
  t.deepEqual(replies, []);
  for (const epochs of logging) Reflect.deleteProperty(epochs, 'isBetweenReconfigurations');
  stage.wait(500);
  t.like(replies, [{ value: 'value' }]);
});

test('a node that has missed a change of the epoch completes no read with the answers of the new one', (t) => {
  const stage = new SerialStage(1);
  const { cluster, session, key } = stage;
  session.set('n1', key.key, 'value', LEVEL.all);
  const behind = cluster.node('n1').epochs as Epochs;
  behind.learnDecidedEpoch = () => {};
  const reconfiguration = new SimReconfiguration(cluster);
  reconfiguration.begin('n2', [reconfiguration.joinOf('n4')], ['n2', 'n3']);
  t.is(session.get('n1', key.key).error?.code, 'timeout');
});
