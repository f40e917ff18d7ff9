import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SerialStage } from '../harness/simulator/world/serial-stage.js';

test('a read does not return a version that the other replicas have no room for', (t) => {
  const stage = new SerialStage(1);
  const { session } = stage;
  const { key } = stage.key;
  session.set('n1', key, 'old', LEVEL.all);
  for (const name of ['n2', 'n3']) {
    stage.stall('n1', name);
    stage.store(name).admission = () => 'disk-full';
  }
  t.is(session.set('n1', key, 'new', LEVEL.one).error, undefined);
  const first = session.get('n1', key).value;
  stage.isolate('n1');
  t.deepEqual([first, session.get('n2', key).value], ['old', 'old']);
});

test('a value that a read has brought to its coordinator expires there too', (t) => {
  const stage = new SerialStage(1);
  const { session } = stage;
  const { key } = stage.key;
  stage.stall('n2', 'n1');
  session.set('n2', key, 'brief', LEVEL.quorum, 1000);
  stage.wait(50);
  t.is(session.get('n1', key).value, 'brief');
  stage.isolate('n1');
  t.is(session.get('n1', key, LEVEL.one).value, 'brief');
  stage.wait(1000);
  t.like(session.get('n1', key, LEVEL.one), { error: undefined, value: undefined });
});
