import type { ClusterTopology } from '@memdb/client';
import test from 'ava';
import { podCountOf, scaleCommand, statefulSetsOf } from '../../src/cli/reconfiguration/stateful-set.js';

function commandsToScaleBack(...addresses: readonly string[]): string[] {
  const nodes = addresses.map((address) => ({ address })) as unknown as ClusterTopology['nodes'];
  return statefulSetsOf(nodes).map((set) =>
    scaleCommand(set, podCountOf(set)).replace('kubectl scale statefulset ', ''),
  );
}

test('StatefulSets are recognized by the full or short names of their pods, and other hosts are not', (t) => {
  t.deepEqual(commandsToScaleBack('10.0.0.1:1', 'db-1.example:1', 'db-1.db.example.org:1', '[::1]:1'), []);
  t.deepEqual(commandsToScaleBack('db-0.db:1', 'db-1.db:1'), ['db --replicas 2']);
  t.deepEqual(commandsToScaleBack('db-2-0.db-2:1', 'db-2-10.peers.shop.svc:1'), [
    'db-2 --replicas 11 --namespace shop',
  ]);
  t.deepEqual(
    commandsToScaleBack('db-0.db.a.svc.cluster.local:1', 'db-0.db.a.svc.cluster.local:2', 'db-1.db.b.svc.x:1'),
    ['db --replicas 1 --namespace a', 'db --replicas 2 --namespace b'],
  );
});
