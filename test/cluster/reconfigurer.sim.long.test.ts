import { isTakenUp, type WireRequest } from '@memdb/protocol';
import test from 'ava';
import { SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const INITIAL_MEMBERS = ['n1', 'n2', 'n3'];
const KEYS = Array.from({ length: 40 }, (_, index) => `key-${index}`);

function running(seed: number, options: Partial<SimClusterOptions> = {}): { cluster: SimCluster; world: SimWorld } {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes: 6, initialMembers: 3, ...options });
  cluster.start(INITIAL_MEMBERS);
  cluster.awaitReady(INITIAL_MEMBERS);
  return { cluster, world };
}

/** Submits a request at one node. Returns the refusal, if any. */
function submit(cluster: SimCluster, name: string, request: WireRequest): string | undefined {
  const { reconfigurer } = cluster.node(name);
  if (reconfigurer === undefined) throw new Error(`${name} is in no cluster`);
  return reconfigurer.submit(request, false);
}

function numberOf(cluster: SimCluster, name: string): number {
  return cluster.node(name).number;
}

/** A node's Prometheus metric for its stream to a peer; undefined if it exports none. */
function streamAt(cluster: SimCluster, name: string, peer: number): number | undefined {
  return cluster.ports(name).telemetry.metric('peer_stream_live', { peer });
}

/** Runs until the condition holds for all running nodes among these. */
function shows(
  cluster: SimCluster,
  names: readonly string[],
  what: (name: string) => boolean,
  limitMs = 20_000,
): boolean {
  const { world } = cluster;
  return world.runUntil(() => names.every((name) => world.isRunning(name) && what(name)), world.nowMs + limitMs);
}

function settingAt(cluster: SimCluster, name: string, setting: string): string | undefined {
  return cluster.node(name).topology?.settings.find(({ name }) => name === setting)?.value;
}

test('a setting requested at any node takes effect on all, without a restart', (t) => {
  for (const name of INITIAL_MEMBERS) {
    const { cluster } = running(1);
    t.is(submit(cluster, name, { kind: 'set', name: 'limits.request_timeout', value: '3s' }), undefined);
    t.true(shows(cluster, INITIAL_MEMBERS, (other) => settingAt(cluster, other, 'limits.request_timeout') === '3s'));
    t.is(submit(cluster, name, { kind: 'set', name: 'limits.request_timeout', value: undefined }), undefined);
    t.true(
      shows(cluster, INITIAL_MEMBERS, (other) => settingAt(cluster, other, 'limits.request_timeout') === undefined),
    );
  }
});

test('unknown or invalid settings are refused with a message', (t) => {
  const { cluster } = running(2);
  t.regex(submit(cluster, 'n1', { kind: 'set', name: 'limits.request_timeot', value: '3s' }) ?? '', /did you mean/);
  t.regex(submit(cluster, 'n1', { kind: 'set', name: 'log.level', value: 'loud' }) ?? '', /"loud" and must be one of/);
  t.regex(submit(cluster, 'n1', { kind: 'abort' }) ?? '', /no change is pending/);
  t.regex(submit(cluster, 'n1', { kind: 'leave', node: 9 }) ?? '', /no node 9/);
  t.regex(submit(cluster, 'n1', { kind: 'remove', node: 2 }) ?? '', /is alive/);
});

test('other voters carry out reconfiguration requests while the usual proposer is dead or hangs', (t) => {
  for (const how of ['crash', 'pause'] as const) {
    const { cluster, world } = running(3);
    world[how]('n1');
    t.is(submit(cluster, 'n3', { kind: 'set', name: 'log.level', value: 'warn' }), undefined);
    t.true(
      shows(cluster, ['n2', 'n3'], (name) => settingAt(cluster, name, 'log.level') === 'warn', 60_000),
      how,
    );
  }
});

/** Writes a value to all keys, through a node. */
function fill(session: SimSession, name: string, value: string): void {
  for (const key of KEYS) {
    let { error } = session.set(name, key, `${value} of ${key}`);
    for (let again = 0; again < 5 && error?.outcome === 'not-applied' && error.retryable; again++) {
      ({ error } = session.set(name, key, `${value} of ${key}`));
    }
    if (error !== undefined) throw new Error(`${key}: ${error.message}`);
  }
}

/** Keys that do not have their value, read through a node. */
function missing(session: SimSession, name: string, value: string): string[] {
  return KEYS.filter((key) => session.get(name, key).value !== `${value} of ${key}`);
}

/** Partitions that each node owns now, by name. */
function shares(cluster: SimCluster, names: readonly string[]): number[] {
  const { owners } = cluster.node(names[0]).topology ?? { owners: new Uint16Array(0) };
  return names.map((name) => [...owners].filter((replica) => replica === numberOf(cluster, name)).length);
}

function isMember(cluster: SimCluster, name: string): boolean {
  const { topology, uuid } = cluster.node(name);
  return topology?.nodes.find((node) => node.uuid === uuid)?.standing === 'member';
}

function isSettled(cluster: SimCluster, name: string, members: number): boolean {
  const { topology } = cluster.node(name);
  return topology?.pending === undefined && topology?.nodes.length === members;
}

/** Starts a node with an empty directory, and runs until it is a member. */
function join(cluster: SimCluster, name: string): void {
  cluster.start([name]);
  if (!shows(cluster, [name], (other) => isMember(cluster, other), 60_000)) {
    throw new Error(`${name} is no member: ${cluster.node(name).notReadyReason()}\n${cluster.log([name])}`);
  }
}

test('a node that starts with an empty directory joins by itself, receives its partitions, and serves', (t) => {
  const { cluster } = running(4);
  const session = new SimSession(cluster);
  fill(session, 'n1', 'a');
  cluster.start(['n4']);
  t.true(shows(cluster, [...INITIAL_MEMBERS, 'n4'], (name) => cluster.node(name).topology?.pending !== undefined));
  t.not(cluster.node('n4').notReadyReason(), undefined);
  t.is(numberOf(cluster, 'n4'), 4);
  t.true(shows(cluster, [...INITIAL_MEMBERS, 'n4'], (name) => isSettled(cluster, name, 4), 60_000));
  t.is(cluster.node('n4').notReadyReason(), undefined);
  t.deepEqual(shares(cluster, [...INITIAL_MEMBERS, 'n4']), [12, 12, 12, 12]);
  for (const name of [...INITIAL_MEMBERS, 'n4']) t.deepEqual(missing(session, name, 'a'), [], name);
  // The new node counts for quorums: its partitions are still read with two of the others down.
  fill(session, 'n4', 'b');
  cluster.crash('n1');
  t.deepEqual(missing(session, 'n4', 'b'), []);
});

test('new nodes that start at the same time join in a single reconfiguration', (t) => {
  const { cluster } = running(5);
  cluster.start(['n4', 'n5', 'n6']);
  t.true(
    shows(cluster, cluster.names, (name) => isSettled(cluster, name, 6), 120_000),
    cluster.log(),
  );
  t.deepEqual(shares(cluster, cluster.names), [8, 8, 8, 8, 8, 8]);
  t.is(cluster.node('n1').topology?.epoch, 4, 'the first, a connecting, a pending and a committed epoch');
});

test('a leaving node hands over its data, and its process ends cleanly', (t) => {
  for (const name of ['n1', 'n4']) {
    const { cluster, world } = running(6);
    const session = new SimSession(cluster);
    fill(session, 'n1', 'a');
    join(cluster, 'n4');
    fill(session, 'n2', 'b');
    t.is(submit(cluster, 'n3', { kind: 'leave', node: numberOf(cluster, name) }), undefined);
    t.true(
      world.runUntil(() => !world.isRunning(name), world.nowMs + 60_000),
      cluster.log([name]),
    );
    t.true(cluster.departed.get(name)?.isOrderly);
    const rest = ['n1', 'n2', 'n3', 'n4'].filter((other) => other !== name);
    t.true(shows(cluster, rest, (other) => isSettled(cluster, other, 3)));
    for (const other of rest) t.deepEqual(missing(session, other, 'b'), [], other);
  }
});

test("a removed dead node's partitions are re-replicated; if it returns, it stops without disturbing the others", (t) => {
  const { cluster, world } = running(7);
  const session = new SimSession(cluster);
  join(cluster, 'n4');
  fill(session, 'n1', 'a');
  const { number } = cluster.node('n2');
  cluster.crash('n2');
  t.true(shows(cluster, ['n3'], (name) => cluster.node(name).membership?.reachable(number) === false));
  t.is(submit(cluster, 'n3', { kind: 'remove', node: number }), undefined);
  const rest = ['n1', 'n3', 'n4'];
  t.true(shows(cluster, rest, (name) => isSettled(cluster, name, 3), 60_000));
  for (const name of rest) t.deepEqual(missing(session, name, 'a'), [], name);
  for (const name of rest) t.is(streamAt(cluster, name, number), undefined, name);
  const { epoch } = cluster.node('n1').topology ?? {};
  cluster.start(['n2']);
  t.true(world.runUntil(() => cluster.departed.has('n2'), world.nowMs + 10_000));
  t.false(cluster.departed.get('n2')?.isOrderly);
  t.regex(cluster.departed.get('n2')?.message ?? '', /was removed/);
  world.run(world.nowMs + 5000);
  cluster.start(['n2']);
  world.run(world.nowMs + 5000);
  t.false(world.isRunning('n2'));
  t.is(cluster.node('n1').topology?.epoch, epoch);
  fill(session, 'n1', 'b');
});

test('a node that dies while leaving and is then removed warns that it may hold writes that no other node has', (t) => {
  for (const moment of ['pending', 'departing'] as const) {
    const { cluster, world } = running(15);
    const session = new SimSession(cluster);
    join(cluster, 'n4');
    fill(session, 'n1', 'a');
    const { number } = cluster.node('n4');
    t.is(submit(cluster, 'n1', { kind: 'leave', node: number }), undefined);
    const isAt = (name: string): boolean => {
      const { topology } = cluster.node(name);
      return moment === 'pending' ? topology?.pending !== undefined : !isMember(cluster, name);
    };
    t.true(shows(cluster, ['n4'], isAt, 60_000));
    cluster.crash('n4');
    // The reconfiguration is committed without it, and then its handover never comes.
    const isWaitedFor = (name: string): boolean => {
      const { membership } = cluster.node(name);
      return isSettled(cluster, name, 4) && membership?.reachable(number) === false;
    };
    t.true(shows(cluster, INITIAL_MEMBERS, isWaitedFor, 60_000));
    t.is(submit(cluster, 'n1', { kind: 'remove', node: number }), undefined);
    t.true(shows(cluster, INITIAL_MEMBERS, (name) => isSettled(cluster, name, 3), 60_000));
    // On the second restart it knows only that the epoch does not list it.
    for (const start of ['first', 'second']) {
      cluster.departed.clear();
      cluster.start(['n4']);
      t.true(world.runUntil(() => !world.isRunning('n4'), world.nowMs + 20_000));
      const { isOrderly, message } = cluster.departed.get('n4') ?? t.fail();
      t.false(isOrderly, `${moment}, ${start}`);
      t.regex(message, /was removed .* may hold writes that no other node has/);
    }
  }
});

test('a node that dies while its leave is pending can be removed at once, and is gone after the commit', (t) => {
  const { cluster, world } = running(18);
  join(cluster, 'n4');
  const node = numberOf(cluster, 'n4');
  t.is(submit(cluster, 'n1', { kind: 'leave', node }), undefined);
  t.true(shows(cluster, INITIAL_MEMBERS, (name) => cluster.node(name).topology?.pending !== undefined));
  t.is(submit(cluster, 'n1', { kind: 'pause' }), undefined);
  t.true(shows(cluster, INITIAL_MEMBERS, (name) => cluster.node(name).topology?.pending?.isPaused === true));
  cluster.crash('n4');
  t.true(shows(cluster, INITIAL_MEMBERS, (name) => cluster.node(name).membership?.reachable(node) === false));
  t.is(submit(cluster, 'n1', { kind: 'remove', node }), undefined);
  world.run(world.nowMs + 2000);
  t.is(submit(cluster, 'n1', { kind: 'resume' }), undefined);
  t.true(shows(cluster, INITIAL_MEMBERS, (name) => isSettled(cluster, name, 3), 60_000));
});

test('a node that has left does not warn of remaining data when it is started again', (t) => {
  const { cluster, world } = running(16);
  join(cluster, 'n4');
  fill(new SimSession(cluster), 'n1', 'a');
  t.is(submit(cluster, 'n1', { kind: 'leave', node: numberOf(cluster, 'n4') }), undefined);
  t.true(world.runUntil(() => !world.isRunning('n4'), world.nowMs + 60_000));
  t.true(cluster.departed.get('n4')?.isOrderly);
  cluster.departed.clear();
  cluster.start(['n4']);
  t.true(world.runUntil(() => !world.isRunning('n4'), world.nowMs + 20_000));
  t.regex(cluster.departed.get('n4')?.message ?? '', /has left it, .* it holds no data/);
});

test('a dead node that is back before its removal can begin is not removed', (t) => {
  const { cluster, world } = running(17);
  for (const name of ['n2', 'n3']) cluster.crash(name);
  t.true(world.runUntil(() => cluster.node('n1').membership?.reachable(2) === false, world.nowMs + 20_000));
  t.is(submit(cluster, 'n1', { kind: 'remove', node: 2 }), undefined);
  world.run(world.nowMs + 2000);
  cluster.start(['n2', 'n3']);
  cluster.awaitReady(INITIAL_MEMBERS);
  world.run(world.nowMs + 20_000);
  t.true(cluster.world.isRunning('n2'));
  t.is(cluster.node('n1').topology?.nodes.length, 3);
  t.is(cluster.ports('n1').telemetry.logged('change-dropped'), 1);
  // It is not removed when it fails again either: that takes a new request.
  cluster.crash('n2');
  world.run(world.nowMs + 20_000);
  t.is(cluster.node('n1').topology?.nodes.length, 3);
});

test('after a replace request, the next node that joins takes the place of the dead node', (t) => {
  const { cluster, world } = running(8);
  const session = new SimSession(cluster);
  fill(session, 'n1', 'a');
  const { number } = cluster.node('n2');
  cluster.crash('n2');
  t.true(world.runUntil(() => cluster.node('n1').membership?.reachable(number) === false, world.nowMs + 10_000));
  t.is(submit(cluster, 'n1', { kind: 'replace', node: number }), undefined);
  world.run(world.nowMs + 3000);
  t.is(cluster.node('n1').topology?.epoch, 1);
  cluster.start(['n4']);
  const rest = ['n1', 'n3', 'n4'];
  t.true(shows(cluster, rest, (name) => isSettled(cluster, name, 3), 60_000));
  t.is(cluster.node('n1').topology?.epoch, 3);
  cluster.crash('n1');
  t.deepEqual(missing(session, 'n4', 'a'), []);
});

test('an initial member that lost its disk joins as a new node, and bootstraps no second cluster', (t) => {
  for (const name of INITIAL_MEMBERS) {
    const { cluster, world } = running(9);
    const session = new SimSession(cluster);
    fill(session, 'n1', 'a');
    cluster.crash(name);
    world.run(world.nowMs + 3000);
    world.disk(name).wipe();
    cluster.start([name]);
    // It waits: the reconfiguration would need its former self, until an operator declares that node gone.
    world.run(world.nowMs + 5000);
    const [other] = INITIAL_MEMBERS.filter((candidate) => candidate !== name);
    t.is(cluster.node(other).topology?.epoch, 1);
    t.regex(cluster.node(name).notReadyReason() ?? '', /to be admitted/);
    t.is(submit(cluster, other, { kind: 'replace', node: INITIAL_MEMBERS.indexOf(name) + 1 }), undefined);
    t.true(
      shows(cluster, INITIAL_MEMBERS, (initialMember) => isSettled(cluster, initialMember, 3), 60_000),
      cluster.log(),
    );
    t.is(numberOf(cluster, name), 4);
    t.deepEqual(cluster.node(name).topology?.clusterId, cluster.node(other).topology?.clusterId);
    t.deepEqual(missing(session, name, 'a'), []);
    // It knows that the previous node at its address is dead, and does not dial it there.
    const { telemetry } = cluster.ports(name);
    const refused = telemetry.logged('session-refused');
    world.run(world.nowMs + 60_000);
    t.is(telemetry.logged('session-refused'), refused);
  }
});

test('a joining node reports the unreachable nodes that block its join, before and after the join begins', (t) => {
  const { cluster, world } = running(17);
  const isMissed = (): boolean => cluster.node('n1').membership?.reachable(2) === false;
  cluster.crash('n2');
  t.true(world.runUntil(isMissed, world.nowMs + 20_000));
  cluster.start(['n4']);
  const says = (what: RegExp): boolean =>
    world.runUntil(() => what.test(cluster.node('n4').notReadyReason() ?? ''), world.nowMs + 20_000);
  t.true(says(/^waiting to be admitted .* node 2 \(n2:10000\) cannot be reached: bring it back, .* memdb remove 2/));
  cluster.start(['n2']);
  t.true(shows(cluster, ['n4'], (name) => cluster.node(name).topology?.pending !== undefined));
  cluster.crash('n2');
  t.true(says(/it holds .* node 2 \(n2:10000\) cannot be reached: .* memdb change abort/));
  cluster.start(['n2']);
  t.true(shows(cluster, ['n4'], (name) => isMember(cluster, name), 60_000));
  t.is(cluster.node('n4').notReadyReason(), undefined);
});

test('a reconfiguration whose joining node died stays pending, and can be aborted without that node', (t) => {
  const { cluster, world } = running(10);
  const session = new SimSession(cluster);
  fill(session, 'n1', 'a');
  cluster.start(['n4']);
  t.true(shows(cluster, INITIAL_MEMBERS, (name) => cluster.node(name).topology?.pending !== undefined));
  cluster.crash('n4');
  world.run(world.nowMs + 30_000);
  t.true(INITIAL_MEMBERS.every((name) => cluster.node(name).topology?.pending !== undefined));
  t.is(streamAt(cluster, 'n1', 4), 0);
  fill(session, 'n2', 'b');
  t.is(submit(cluster, 'n2', { kind: 'abort' }), undefined);
  t.true(shows(cluster, INITIAL_MEMBERS, (name) => isSettled(cluster, name, 3)));
  t.deepEqual(missing(session, 'n3', 'b'), []);
  t.deepEqual([streamAt(cluster, 'n1', 2), streamAt(cluster, 'n1', 4)], [1, undefined], 'no alert waits for it');
  cluster.start(['n4']);
  t.true(world.runUntil(() => cluster.departed.has('n4'), world.nowMs + 10_000));
  t.regex(cluster.departed.get('n4')?.message ?? '', /aborted/);
});

test('a replica that dies during a reconfiguration is removed from it, and the reconfiguration continues', (t) => {
  const { cluster, world } = running(14);
  const session = new SimSession(cluster);
  join(cluster, 'n4');
  fill(session, 'n1', 'a');
  const { number } = cluster.node('n2');
  t.is(submit(cluster, 'n1', { kind: 'pause' }), 'no change is pending');
  cluster.start(['n5']);
  t.true(shows(cluster, ['n1', 'n3'], (name) => cluster.node(name).topology?.pending !== undefined));
  cluster.crash('n2');
  world.run(world.nowMs + 10_000);
  t.not(cluster.node('n3').topology?.pending, undefined);
  t.is(submit(cluster, 'n3', { kind: 'remove', node: number }), undefined);
  const rest = ['n1', 'n3', 'n4', 'n5'];
  t.true(
    shows(cluster, rest, (name) => isSettled(cluster, name, 4), 60_000),
    cluster.log(),
  );
  for (const name of rest) t.deepEqual(missing(session, name, 'a'), [], name);
});

test('a paused reconfiguration survives crashes of all nodes, and waits until it is resumed', (t) => {
  const { cluster, world } = running(11);
  const session = new SimSession(cluster);
  fill(session, 'n1', 'a');
  cluster.start(['n4']);
  t.true(shows(cluster, INITIAL_MEMBERS, (name) => cluster.node(name).topology?.pending !== undefined));
  t.is(submit(cluster, 'n3', { kind: 'pause' }), undefined);
  t.true(shows(cluster, INITIAL_MEMBERS, (name) => cluster.node(name).topology?.pending?.isPaused === true));
  const all = [...INITIAL_MEMBERS, 'n4'];
  for (const name of all) cluster.crash(name);
  cluster.start(all);
  cluster.awaitReady(INITIAL_MEMBERS);
  world.run(world.nowMs + 20_000);
  t.true(all.every((name) => cluster.node(name).topology?.pending?.isPaused === true));
  t.is(submit(cluster, 'n3', { kind: 'resume' }), undefined);
  t.true(shows(cluster, all, (name) => isSettled(cluster, name, 4), 60_000));
  t.deepEqual(missing(session, 'n4', 'a'), []);
});

test('data moves when weights, zones and hosts, or the replication factor change', (t) => {
  const { cluster, world } = running(12);
  const session = new SimSession(cluster);
  join(cluster, 'n4');
  fill(session, 'n1', 'a');
  const all = [...INITIAL_MEMBERS, 'n4'];
  const requests: WireRequest[] = [
    { kind: 'weigh', node: 4, weight: 0.25 },
    { kind: 'replicate', replicationFactor: 2 },
    { kind: 'move', node: 1, zone: 'z', host: 'm' },
    { kind: 'replicate', replicationFactor: 3 },
  ];
  for (const reconfiguration of requests) {
    t.is(submit(cluster, 'n2', reconfiguration), undefined);
    const done = (name: string): boolean => {
      const { topology } = cluster.node(name);
      return topology !== undefined && isTakenUp(topology, reconfiguration) && topology.pending === undefined;
    };
    t.true(shows(cluster, all, done, 60_000), JSON.stringify(reconfiguration));
    for (const name of all) t.deepEqual(missing(session, name, 'a'), [], `${name} ${JSON.stringify(reconfiguration)}`);
  }
  t.true(shares(cluster, ['n4'])[0] < 6);
  world.run(world.nowMs + 1000);
});

test('requests made during a reconfiguration are queued, and then carried out together in the next one', (t) => {
  const { cluster } = running(13);
  cluster.start(['n4']);
  t.true(shows(cluster, INITIAL_MEMBERS, (name) => cluster.node(name).topology?.pending !== undefined));
  t.is(submit(cluster, 'n3', { kind: 'leave', node: 1 }), undefined);
  t.is(submit(cluster, 'n2', { kind: 'replicate', replicationFactor: 2 }), undefined);
  const { world } = cluster;
  t.true(
    world.runUntil(() => !world.isRunning('n1'), world.nowMs + 60_000),
    cluster.log(),
  );
  t.true(shows(cluster, ['n2', 'n3', 'n4'], (name) => isSettled(cluster, name, 3), 60_000));
  t.is(cluster.node('n2').topology?.replicationFactor, 2);
});
