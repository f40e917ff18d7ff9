import test from 'ava';
import { SerialStage } from '../harness/simulator/world/serial-stage.js';

test('the eviction of a serial key deletes the value that was chosen for it, and spares a newer one', (t) => {
  const stage = new SerialStage(1);
  const [proposer] = stage.replicas;
  const store = stage.store(proposer);
  const { hash, view, bytes } = stage.key;
  const recordAfterSwap = (expected: string | undefined, value: string) => {
    stage.swap(proposer, expected, value);
    stage.wait(100);
    store.lookup(hash, view, 0, bytes.length);
    return { segment: store.found.segment ?? t.fail(), offset: store.found.offset };
  };
  const records = [recordAfterSwap(undefined, 'old'), recordAfterSwap('old', 'new')];
  const left = records.map(({ segment, offset }) => {
    t.true(stage.replication(proposer).serialMaintenance.remove(segment, offset, hash));
    stage.wait(100);
    return stage.read(proposer).value;
  });
  t.deepEqual(left, ['new', undefined]);
});
