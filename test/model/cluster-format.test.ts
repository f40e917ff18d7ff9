import { FORMAT_SETTING } from '@memdb/protocol/internal';
import test from 'ava';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import { ReplicaSets } from '../../src/cluster/epochs/replica-sets.js';
import { withSetting } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { FORMAT_HIGHEST, FORMAT_OLDEST } from '../../src/model/cluster-format.js';

const initialMember = {
  uuid: '00000000-0000-4000-8000-000000000001',
  address: 'h:1',
  http: '',
  zone: '',
  host: 'h',
  weight: 1,
};
const first = composeFirstEpoch(new Uint8Array(16), [initialMember], { partitions: 8, replicationFactor: 3 }, 5);

test('replica sets take their format version from the cluster configuration', (t) => {
  const sets = new ReplicaSets(first, 1);
  t.is(sets.format, FORMAT_OLDEST);
  sets.update(withSetting(first, FORMAT_SETTING, String(FORMAT_HIGHEST)));
  t.is(sets.format, FORMAT_HIGHEST);
});
