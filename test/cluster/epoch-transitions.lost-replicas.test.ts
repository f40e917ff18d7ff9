import { copiesLost, type WireTopology } from '@memdb/protocol';
import test from 'ava';
import type { NodeRecord } from '../../src/cluster/epochs/bootstrap-messages.js';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import {
  beginReconfiguration,
  commitReconfiguration,
  type ReconfigurationRequest,
} from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { scattered } from '../harness/support/old-placements.js';

function record(name: number): NodeRecord {
  const uuid = `00000000-0000-4000-8000-${String(name).padStart(12, '0')}`;
  return { uuid, address: `h${name}:1`, http: '', zone: '', host: `h${name}`, weight: 1 };
}

function bootstrapped(initialMembers: number): WireTopology {
  const records = Array.from({ length: initialMembers }, (_, index) => record(index + 1));
  return scattered(composeFirstEpoch(new Uint8Array(16), records, { partitions: 8, replicationFactor: 3 }, 5));
}

function after(topology: WireTopology, ...requests: ReconfigurationRequest[]): WireTopology {
  const begun = beginReconfiguration(topology, requests);
  return begun.pending === undefined ? begun : commitReconfiguration(begun);
}

const join = (name: number): ReconfigurationRequest => ({ kind: 'join', record: record(name) });

test('a cluster with fewer initial members than the replication factor reports no lost replicas', (t) => {
  for (const initialMembers of [1, 2]) t.is(copiesLost(bootstrapped(initialMembers)), 0);
  t.is(copiesLost(after(bootstrapped(2), { kind: 'replace', node: 2 }, join(7))), 0);
  t.is(copiesLost(after(bootstrapped(4), { kind: 'remove', node: 2 })), 0, 'there are enough others');
});

test('replicas of removed nodes count as lost until a node joins or the replication factor is lowered', (t) => {
  const one = after(bootstrapped(3), { kind: 'remove', node: 3 });
  t.is(copiesLost(one), 1);
  t.is(copiesLost(after(one, { kind: 'remove', node: 2 })), 2);
  const whole = after(one, join(8));
  t.is(copiesLost(whole), 0);
  t.deepEqual(whole.settings, bootstrapped(3).settings);
  t.is(copiesLost(after(one, { kind: 'replicate', replicationFactor: 2 })), 0);
});
