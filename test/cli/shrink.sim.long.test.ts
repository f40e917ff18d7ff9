import test from 'ava';
import { isConnecting } from '../../src/cluster/epochs/epoch-roles.js';
import { SIM_PORT } from '../harness/simulator/world/sim-cluster.js';
import { running } from './simulated-cli.js';

test('memdb shrink lets the last pods leave in one reconfiguration, and can be repeated', async (t) => {
  const begun = new Set<number | undefined>();
  const { cluster, memdb, lostKeys } = running({
    nodes: 5,
    onLine: (name, { event }) => {
      const topology = event === 'epoch' ? cluster.node(name).topology : undefined;
      if (topology !== undefined && !isConnecting(topology)) begun.add(topology.pending?.begun);
    },
  });
  t.like(await memdb('shrink', '3'), { code: 2 }, 'nobody can be asked');
  const { code, text } = await memdb('shrink', '3', '--yes');
  t.is(code, 0, text);
  t.regex(
    text,
    /memdb-3, memdb-4 left the cluster; .* kubectl scale statefulset memdb --replicas 3 --namespace shop\n$/,
  );
  t.deepEqual(cluster.members, ['n1', 'n2', 'n3']);
  begun.delete(undefined);
  t.is(begun.size, 1);
  t.deepEqual(lostKeys(), []);
  t.regex((await memdb('shrink', '3')).text, /^no pod after the first 3 is a member; it is safe to scale down/);
});

test('after a scale-down without a handover, status and shrink say how to undo it, and remove is refused', async (t) => {
  const { cluster, memdb, lostKeys } = running({ nodes: 5 });
  for (const name of ['n4', 'n5']) cluster.shutDown(name);
  const undo =
    /memdb-3, memdb-4 are gone .* from 5 pods to 3\. .* kubectl scale statefulset memdb --replicas 5 --namespace shop\./;
  const { text } = await memdb('status');
  t.regex(text, /^health +unavailable/);
  t.regex(text, undo);
  t.regex(JSON.parse((await memdb('status', '--json')).text).advice[0], undo);
  const shrunk = await memdb('shrink', '3', '--yes');
  t.is(shrunk.code, 1);
  t.regex(shrunk.text, undo);
  for (const command of ['remove', 'replace']) {
    const refused = await memdb(command, '4', '--yes');
    t.is(refused.code, 1);
    t.regex(refused.text, /node 4 .*, node 5 .* partitions have too few other replicas .* bring them back/);
  }
  t.true(['n1', 'n2', 'n3'].every((name) => cluster.node(name).reconfigurer?.waiting.length === 0));

  cluster.start(['n4', 'n5']);
  cluster.awaitReady();
  t.deepEqual(JSON.parse((await memdb('status', '--json')).text).advice, []);
  t.deepEqual(lostKeys(), []);
});

test('outside Kubernetes, status says that nodes were stopped without a handover, and shrink points to leave', async (t) => {
  const { cluster, memdb } = running({ nodes: 5 }, false);
  cluster.crash('n3');
  t.notRegex((await memdb('status')).text, /was stopped/);
  cluster.shutDown('n5');
  t.regex((await memdb('status')).text, /\nnode 5 \(n5:10000\) was stopped .*: start it again, .* memdb leave NODE/);
  const { code, text } = await memdb('shrink', '3', '--yes');
  t.is(code, 1);
  t.regex(text, /no node advertises the name of a pod .* memdb leave NODE/);
  for (const pods of ['0', '2.5', 'three']) t.is((await memdb('shrink', pods, '--yes')).code, 2);
});

test('memdb shrink refuses if the data would not fit into the pods that stay', async (t) => {
  const { cluster, session, memdb } = running({
    nodes: 6,
    memoryBytesMax: 2 ** 21,
    segmentBytes: 2 ** 17,
    valueBytesMax: 2 ** 14,
  });
  for (let key = 0; key < 280; key++) t.is(session.set('n1', `large-${key}`, 'x'.repeat(8000)).error, undefined);
  const { code, text } = await memdb('shrink', '3', '--yes');
  t.is(code, 1);
  t.regex(text, /would need about \d+ % of storage.max_memory/);
  t.is(cluster.members.length, 6);
  t.is((await memdb('shrink', '5', '--yes')).code, 0);
});

test('leave and shrink count a leave that is under way', async (t) => {
  const sizes = { memoryBytesMax: 2 ** 22, segmentBytes: 2 ** 18, valueBytesMax: 2 ** 14 };
  const { session, memdb } = running({ nodes: 4, replicationFactor: 1, ...sizes });
  for (let key = 0; key < 620; key++) t.is(session.set('n1', `large-${key}`, 'x'.repeat(8000)).error, undefined);
  const leave = (name: string) => memdb('leave', `${name}:${SIM_PORT}`, '--yes', '--no-wait');
  t.is((await leave('n4')).code, 0);
  t.regex((await memdb('shrink', '1', '--yes')).text, /need about 1[12]\d % .* counts the changes that are under way/);
  t.is((await leave('n3')).code, 0);
  t.regex((await leave('n2')).text, /nothing was changed, because node \d would need about 1[12]\d %/);
});

test('memdb status --check exits with 1 unless the cluster is healthy, and without the flag the code stays', async (t) => {
  const { cluster, memdb } = running({ nodes: 3 }, false);
  const codes = async (): Promise<number[]> => [
    (await memdb('status')).code,
    (await memdb('status', '--check')).code,
    (await memdb('status', '--check', '--json')).code,
  ];
  t.deepEqual(await codes(), [0, 0, 0]);
  cluster.crash('n3');
  t.deepEqual(await codes(), [0, 1, 1]);
  t.regex((await memdb('status', '--check')).text, /^health +degraded/);
  cluster.crash('n2');
  t.deepEqual(await codes(), [0, 1, 1]);
  cluster.crash('n1');
  t.deepEqual(await codes(), [4, 1, 1]);
});
