import { clusterHealth, type LimitReport, type NodeHealth, tightestLimit, type WireTopology } from '@memdb/protocol';
import test from 'ava';
import { findingsOf } from '../../src/node/findings.js';

const WELL: NodeHealth = { serves: true, missing: [], limits: [] };

/** One partition on these replicas. Other nodes are joining. */
function topologyOf(owners: number[], next?: number[]): WireTopology {
  const nodes = [...new Set([...owners, ...(next ?? [])])].map((number) => {
    return { number, address: `h${number}:1`, standing: owners.includes(number) ? 'member' : 'joining' };
  });
  const placed = (row: number[]) => ({ owners: new Uint16Array(row), replicas: row.length });
  const rest = { partitions: 1, replicationFactor: 3, settings: [], pending: next && placed(next) };
  return { nodes, ...placed(owners), ...rest } as unknown as WireTopology;
}

/** The nodes are numbered from 1; undefined is one that does not answer. */
function healthOf(topology: WireTopology, ...nodes: (Partial<NodeHealth> | undefined)[]) {
  const answering = nodes.flatMap((node, at) => (node === undefined ? [] : [[at + 1, { ...WELL, ...node }] as const]));
  return clusterHealth(topology, new Map(answering));
}

test('nodes that all answer, but cannot reach each other, are not healthy', (t) => {
  const three = topologyOf([1, 2, 3]);
  t.like(healthOf(three, {}, {}, {}), { level: 'ok', problems: [] });
  const cut = healthOf(three, { missing: [3] }, { missing: [3] }, {});
  t.like(cut, { level: 'degraded', underReplicated: 1, unavailable: 0 });
  t.regex(cut.problems.join(), /^nodes 1, 2 cannot reach node 3 at h3:1, although it runs/);
  const apart = healthOf(three, { missing: [2, 3] }, { missing: [1, 3] }, { missing: [1, 2] });
  t.like(apart, { level: 'critical', unavailable: 1 });
  t.like(healthOf(three, { missing: [3] }, { missing: [3] }, undefined), { level: 'degraded', problems: [] });
});

test('the network is not blamed while a node starts or stops', (t) => {
  const three = topologyOf([1, 2, 3]);
  const problemsAfter = (listeningMs: number) =>
    healthOf(three, { missing: [3] }, {}, { missing: [2], listeningMs }).problems.length;
  t.deepEqual([0, 9999, 10_000].map(problemsAfter), [0, 0, 2]);
});

test('a warning names the nodes whose keys differ', (t) => {
  const three = topologyOf([1, 2, 3]);
  const keys = (digest: string) => ({ keysFile: { digest } });
  t.deepEqual(healthOf(three, keys('a'), keys('a'), {}).warnings, []);
  t.regex(
    healthOf(three, keys('b'), keys('a'), keys('a')).warnings.join(),
    /^node 1: the keys differ from those of nodes 2, 3;/,
  );
});

test('a node that is reachable but not yet serving requests does not count towards a quorum', (t) => {
  t.like(healthOf(topologyOf([1, 2, 3]), {}, { serves: false }, undefined), { level: 'critical', unavailable: 1 });
});

test('during a reconfiguration, a partition is available only with a majority of its new replicas too', (t) => {
  const growing = topologyOf([1], [1, 2]);
  t.is(healthOf(growing, {}, { serves: false }).level, 'ok');
  t.is(healthOf(growing, {}, undefined).level, 'critical');
  t.is(healthOf(growing, { missing: [2] }, { serves: false }).level, 'critical');
  t.is(healthOf(topologyOf([1, 2, 3], [1, 2, 4]), {}, {}, {}, undefined).level, 'ok');
});

test('health is critical once most replicas reach a resource limit; messages quote the fullest node', (t) => {
  const at = (state: LimitReport['state'], used: number): Partial<NodeHealth> => ({
    limits: [{ name: 'disk', unit: 'bytes', used, max: 100, state, evicts: false, message: `${used} used` }],
  });
  const three = topologyOf([1, 2, 3]);
  t.like(healthOf(three, at('near', 85), at('near', 90), {}), { level: 'ok', warnings: ['nodes 1, 2: 90 used'] });
  t.like(healthOf(three, at('reached', 99), {}, {}), { level: 'degraded', problems: ['node 1: 99 used'] });
  t.like(healthOf(three, at('reached', 99), at('reached', 99), {}), { level: 'critical', unwritable: 1 });
  t.like(healthOf(three, at('reached', 99), undefined, {}), { level: 'critical', unwritable: 1 });
});

test('a storage limit ranks as more urgent than the connection limit, unless connections run out', (t) => {
  const disk = { name: 'disk', unit: 'bytes', used: 1, max: 100, state: 'ok', evicts: false, message: '' } as const;
  const connections = { ...disk, name: 'max_connections', unit: 'connections', used: 50 } as const;
  t.is(tightestLimit<LimitReport>([connections, disk, { ...disk, name: 'log', used: 2 }])?.name, 'log');
  t.is(
    tightestLimit<LimitReport>([
      { ...connections, state: 'near' },
      { ...disk, used: 70 },
    ])?.name,
    'max_connections',
  );
});

test('a warning names the nodes that block a format upgrade, and why', (t) => {
  const four = topologyOf([1, 2, 3], [1, 2, 4]);
  const old = { release: '0.1.0' };
  const upgraded = { release: '0.3.0', formats: { known: 2, offered: 2 } };
  const held = { ...upgraded, formats: { known: 2, offered: 1 } };
  const still = 'the cluster still has format 1';
  t.deepEqual(healthOf(four, old, old, old, old).warnings, []);
  t.like(healthOf(four, old, upgraded, held, old), {
    level: 'ok',
    warnings: [`${still}; the switch is held back by nodes 1, 4 (version 0.1.0), node 3 (cluster.format = 1)`],
  });
  t.deepEqual(healthOf(four, upgraded, upgraded, upgraded).warnings, [
    `${still}; the switch is held back by node 4 (no answer)`,
  ]);
  t.deepEqual(healthOf(four, upgraded, upgraded, upgraded, upgraded).warnings, [
    `${still}; it switches once a node reaches all others`,
  ]);
  t.deepEqual(healthOf({ ...four, settings: [{ name: 'format', value: '2' }] }, upgraded, upgraded).warnings, []);
});

test('the tightest limit is the memory when it has fewer bytes left than a fuller disk', (t) => {
  const limit = (name: string, used: number, max: number): LimitReport => ({
    name,
    used,
    max,
    unit: 'bytes',
    state: 'ok',
    evicts: false,
    message: '',
  });
  t.is(tightestLimit([limit('disk', 25, 100), limit('log', 1, 16)])?.name, 'log');
  t.is(tightestLimit([limit('disk', 1, 5), limit('log', 8, 16)])?.name, 'disk');
});

test('a certificate is a warning in its last two weeks and a problem after them, and a wrong clock is a warning', (t) => {
  const files = { reloadRefusal: undefined, certificateRefusal: undefined, needRestart: [], certificateExpiresMs: 0 };
  const onDay = (day: number, aheadMs = 0) =>
    healthOf(topologyOf([1]), { findings: findingsOf(files, day * 86_400_000, aheadMs) });
  t.deepEqual(onDay(-15).warnings, []);
  t.like(onDay(-13), {
    level: 'ok',
    warnings: ['node 1: the certificate or its issuer expires at 1970-01-01T00:00:00Z: renew it'],
  });
  t.is(onDay(0).level, 'degraded');
  t.regex(onDay(-15, -60_000).warnings.join(), /^node 1: the clock is 60 s behind/);
});
