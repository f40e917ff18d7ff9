import { MemDbError } from '@memdb/client';
import type { NodeView } from '@memdb/clustermanager/parts/cluster/node-view.js';
import { Watcher, type WatcherOptions } from '@memdb/clustermanager/parts/cluster/watcher.js';
import { EventLog } from '@memdb/clustermanager/parts/events/event-log.js';
import test from 'ava';

const STARTED_MS = 1_800_000_000_000;
const HOUR_MS = 3_600_000;

/** The gossip state of node 2 as node 1 reports it; undefined if node 1 does not answer either. */
interface ReportedState {
  readonly state: string;
  readonly sinceMs: number;
  readonly why: string;
}

/** A manager that starts after node 2 of two has died. `poll` polls, and returns its view of node 2. */
function manager(): { poll(reported: ReportedState | undefined): Promise<NodeView | undefined>; nowMs: number } {
  let reported: ReportedState | undefined;
  const clock = { nowMs: STARTED_MS };
  const unreachable = new MemDbError('unavailable', 'No node of the cluster answered within 900 ms: it is gone');
  const status = async (number: number): Promise<object> => {
    if (number === 2 || reported === undefined) throw unreachable;
    const members = [
      { number: 1, reachable: true, state: 'alive', sinceMs: STARTED_MS - 2 * HOUR_MS, why: 'it answers' },
      { number: 2, reachable: false, ...reported },
    ];
    const facts = { uuid: '', number, generation: 1, phase: 'running', ready: true, epoch: 1, members };
    return { ...facts, lastLsn: 0, durableLsn: 0, connections: 0, pending: 0 };
  };
  const nodes = [1, 2].map((number) => ({ number, uuid: `uuid-${number}`, address: `h:${number}` }));
  const topology = { epoch: 1, nodes };
  const metrics = async (): Promise<object> => ({ counters: {}, gauges: {}, histograms: {}, bounds: [] });
  const client = { topology, admin: { topology: async () => topology, status, metrics } };
  const options = {
    link: { client },
    world: { wallMs: () => clock.nowMs, monotonicMs: () => clock.nowMs },
    events: new EventLog('run', () => clock.nowMs),
    onPoll: () => {},
  } as unknown as WatcherOptions;
  const watcher = new Watcher(options);
  return {
    poll: async (next) => {
      reported = next;
      await watcher.poll();
      return watcher.node('2');
    },
    get nowMs() {
      return clock.nowMs;
    },
    set nowMs(value) {
      clock.nowMs = value;
    },
  };
}

test('a manager started after a node died takes the time and cause of death from the other nodes', async (t) => {
  const dead = { state: 'dead', sinceMs: STARTED_MS - HOUR_MS, why: 'it did not answer node 1 in time' };
  t.like(await manager().poll(dead), {
    state: 'dead',
    sinceMs: STARTED_MS - HOUR_MS,
    isSinceKnown: true,
    reason: 'This manager cannot connect to it. Node 1 does not hear from it. It did not answer node 1 in time.',
  });
});

test('the manager uses its own first observation as the time of death until a node reports one', async (t) => {
  const late = manager();
  t.like(await late.poll(undefined), { state: 'unreachable', sinceMs: STARTED_MS, isSinceKnown: false });
  late.nowMs += 5000;
  t.like(await late.poll(undefined), { state: 'unreachable', sinceMs: STARTED_MS, isSinceKnown: false });
  const unknown = { state: 'unknown', sinceMs: 0, why: 'nothing was heard of it since this node started' };
  t.like(await late.poll(unknown), { state: 'dead', sinceMs: STARTED_MS + 5000, isSinceKnown: false });
  late.nowMs += 5000;
  const left = { state: 'left', sinceMs: STARTED_MS - 7, why: 'it was stopped in order' };
  t.like(await late.poll(left), { state: 'dead', sinceMs: STARTED_MS - 7, isSinceKnown: true });
});

test('after a cluster restarts empty, the manager shows the new nodes even if the topology epoch is lower', async (t) => {
  const clusterOf = (clusterId: string, epoch: number, number: number) => ({
    clusterId,
    epoch,
    nodes: [{ number, uuid: `${clusterId}-${number}`, address: 'h:1' }],
  });
  const away = () => Promise.reject(new MemDbError('unavailable', 'It is away.'));
  const client = {
    topology: clusterOf('old', 5, 4),
    admin: { topology: async (): Promise<object> => client.topology, status: away, metrics: away },
  };
  const kinds: string[] = [];
  const world = { wallMs: () => STARTED_MS, monotonicMs: () => 0 };
  const events = { add: (kind: string) => kinds.push(kind) };
  const watcher = new Watcher({ link: { client }, world, events, onPoll: () => {} } as unknown as WatcherOptions);
  await watcher.poll();
  client.topology = clusterOf('new', 1, 1);
  await watcher.poll();
  await watcher.poll();
  t.deepEqual([watcher.topology?.epoch, watcher.nodes.map(({ id }) => id)], [1, ['new-1']]);
  t.is(kinds.filter((kind) => kind === 'cluster-reset').length, 1);
});

test('the event feed names each change of an application once, and none from before the manager started', async (t) => {
  const blog = { name: 'blog', limitBytes: 100, eviction: 'noeviction', salts: ['a'], removal: 0 };
  let applications = { revision: 0, all: [blog] };
  const facts = { uuid: '', number: 1, generation: 1, phase: 'running', ready: true, epoch: 1, members: [] };
  const status = async () => ({ ...facts, lastLsn: 0, durableLsn: 0, connections: 0, pending: 0, applications });
  const metrics = async () => ({ counters: {}, gauges: {}, histograms: {}, bounds: [] });
  const topology = { epoch: 1, nodes: [{ number: 1, uuid: 'uuid-1', address: 'h:1' }] };
  const messages: string[] = [];
  const watcher = new Watcher({
    link: { client: { topology, admin: { topology: async () => topology, status, metrics } } },
    world: { wallMs: () => STARTED_MS, monotonicMs: () => 0 },
    events: { add: (_kind: string, _severity: string, message: string) => messages.push(message) },
    onPoll: () => {},
  } as unknown as WatcherOptions);
  const eventsOf = async (...shop: object[]) => {
    const all = [blog, ...shop.map((fields) => ({ ...blog, name: 'shop', ...fields }))];
    applications = { revision: applications.revision + 1, all };
    await watcher.poll();
    await watcher.poll();
    return messages.splice(0);
  };
  t.deepEqual(await eventsOf(), []);
  t.deepEqual(await eventsOf({}), ['Application shop was created.']);
  t.deepEqual(await eventsOf({ salts: ['a', 'b'] }), ['Application shop has a new secret.']);
  t.deepEqual(await eventsOf({ salts: ['b'] }), ['Application shop can no longer use its old secret.']);
  t.deepEqual(await eventsOf({ salts: ['b'], limitBytes: 50, eviction: 'allkeys-lru' }), [
    'Application shop has a lower memory limit.',
    'Application shop has the eviction policy allkeys-lru.',
  ]);
  t.deepEqual(await eventsOf({ salts: [], removal: 1 }), ['Application shop is being removed.']);
  t.deepEqual(await eventsOf({ salts: [], removal: 2 }), []);
  t.deepEqual(await eventsOf(), ['Application shop was removed.']);
});
