import type { WireTopology } from '@memdb/protocol';
import test from 'ava';
import { partitionOfDatabase } from '../../src/cluster/epochs/application-weights.js';
import { isReplicaOf } from '../../src/cluster/epochs/epoch-roles.js';
import { withEvennessNoted } from '../../src/cluster/epochs/even-applications.js';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import { beginReconfiguration } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { roomRefusalOfRequest } from '../../src/provisioning/reconfiguration-room.js';
import { type ManagerApp, managerApp } from '../harness/support/manager-app.js';
import { scattered, unordered } from '../harness/support/old-placements.js';
import { testUuid } from '../harness/support/test-keys.js';
import { crowdingApplications } from '../provisioning/staged-applications.js';

function founded(replicationFactor: number): WireTopology {
  const records = [1, 2, 3].map((at) => ({
    uuid: testUuid(at),
    address: `h${at}:1`,
    http: '',
    zone: '',
    host: `h${at}`,
    weight: 1,
  }));
  return composeFirstEpoch(new Uint8Array(16), records, { partitions: 64, replicationFactor }, 5);
}

/** Its nodes use so many of their 1000 bytes, and each application has 340. */
function managerOf(topology: WireTopology, asked: object[] = [], used = 700): ManagerApp {
  const { applications, ...ofClients } = topology;
  const app = managerApp({
    admin: {
      topology: async () => ofClients,
      change: async (one: object) => asked.push(one),
      preview: async () => ({ nodes: [] }),
    },
  });
  const { options, watcher } = app.context;
  Object.assign(options, { roomRefusal: roomRefusalOfRequest });
  Object.assign(watcher, { topology: ofClients });
  for (const node of watcher.nodes) {
    const atomicDatabases = applications?.all
      .filter(({ first }) => isReplicaOf(topology, node.number, partitionOfDatabase(topology, first)))
      .map(({ first }) => ({ database: first, keys: 1, bytes: 340, version: 1 }));
    const limits = [{ name: 'max_memory', unit: 'bytes', used, max: 1000 }];
    Object.assign(node, {
      status: { storage: { keys: 1, accountedBytes: used }, limits, applications, atomicDatabases },
    });
  }
  return app;
}

function crowded(): WireTopology {
  const topology = founded(1);
  return withEvennessNoted({ ...topology, applications: { revision: 1, all: crowdingApplications(topology, 2, 400) } });
}

test('the manager refuses a leave, removal or rebalance that would fill a node, unless it is told to go on', async (t) => {
  for (const [method, path, topology] of [
    ['POST', '/nodes/3/leave', founded(2)],
    ['DELETE', '/nodes/3', founded(2)],
    ['POST', '/nodes/3/remove', founded(2)],
    ['POST', '/topology/rebalance', crowded()],
  ] as const) {
    const asked: object[] = [];
    const app = managerOf(topology, asked);
    if (path.endsWith('remove')) Object.assign(app.context.watcher.nodes[2], { state: 'dead' });
    const refused = await app.call(method, path);
    t.regex(await refused.text(), /would need about 10\d % of storage.max_memory.*skipSizeCheck=true/, path);
    t.deepEqual([refused.status, asked], [409, []]);
    const preview = `/topology/preview?node=3&kind=${/remove|rebalance/.exec(path) ?? 'leave'}`;
    const previewed = await (await app.call('GET', preview)).text();
    t.regex(previewed, /"status":409.*would need about 10\d % of storage.max_memory/);
    t.notRegex(previewed, /skipSizeCheck/);
    t.is((await app.call('GET', `${preview}&skipSizeCheck=true`)).status, 200);
    t.deepEqual([(await app.call(method, `${path}?skipSizeCheck=true`)).status, asked.length], [200, 1]);
  }
  t.is((await managerOf(founded(3)).call('POST', '/nodes/3/leave')).status, 200);
});

test('a leave that fits alone is refused beside one that is queued or pending, also if both come at once', async (t) => {
  const asked: object[] = [];
  const app = managerOf(founded(1), asked, 400);
  // The queue shows only in a new poll.
  Object.assign(app.context.watcher, {
    refresh: async () => Object.assign(app.context.watcher.nodes[0].status ?? {}, { waiting: [...asked] }),
  });
  const replies = await Promise.all([2, 3].map((node) => app.call('POST', `/nodes/${node}/leave`)));
  t.deepEqual([replies.map(({ status }) => status), asked], [[200, 409], [{ kind: 'leave', node: 2 }]]);
  t.regex(await replies[1].text(), /node 1 would need about 1[12]\d % .* counts the changes that are under way/);
  const pending = beginReconfiguration(founded(1), [{ kind: 'leave', node: 2 }]);
  const statusOf = async (node: number, used: number): Promise<number> =>
    (await managerOf(pending, [], used).call('POST', `/nodes/${node}/leave`)).status;
  t.deepEqual([await statusOf(3, 400), await statusOf(3, 280), await statusOf(2, 700)], [409, 200, 200]);
});

test('a leave is refused if a node that would get its data does not answer', async (t) => {
  const app = managerOf(founded(1), [], 100);
  Object.assign(app.context.watcher.nodes[0], { state: 'unreachable' });
  const refused = await app.call('POST', '/nodes/3/leave');
  t.regex(await refused.text(), /not known whether the data would fit: node 1 would get data, and does not answer/);
  t.regex(
    app.context.events.recent[0].message,
    /^A script .* could not let node 3 leave: .* node 1 .* does not answer/,
  );
  t.like(app.audit, [{ outcome: 'room-unknown' }]);
  Object.assign(app.context.watcher.nodes[1], { state: 'dead' });
  t.like(await (await app.call('GET', '/topology/preview?kind=leave&node=2')).json(), { code: 'node-dead' });
  t.is((await app.call('POST', '/nodes/3/leave?skipSizeCheck=true')).status, 200);
});

test('the ring says what a rebalance would mend', async (t) => {
  for (const [topology, rebalance] of [
    [founded(3), null],
    [scattered(founded(3)), 'copysets'],
    [unordered(founded(3)), 'order'],
    [crowded(), 'applications'],
  ] as const)
    t.like(await (await managerOf(topology).call('GET', '/ring')).json(), { rebalance });
});
