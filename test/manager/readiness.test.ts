import { Readiness, type ReadinessOptions } from '@memdb/clustermanager/parts/cluster/readiness.js';
import { READY_GRACE_MS } from '@memdb/clustermanager/parts/limits.js';
import test from 'ava';

/** A manager of four nodes and two partitions, owned by 1, 2, 3 and by 2, 3, 4. */
function manager() {
  const topology = { partitions: 2, replicas: 3, owners: Uint16Array.of(1, 2, 3, 2, 3, 4) };
  const watcher = { topology, nodes: [] as object[] };
  const data = { hasKey: true, client: { stats: { connections: 1 } }, lastError: 'the key was refused' };
  const clock = { nowMs: 0 };
  const world = { monotonicMs: () => clock.nowMs };
  const readiness = new Readiness({ watcher, link: { lastError: 'none' }, data, world } as unknown as ReadinessOptions);
  const after = (ms: number, states: string): string | undefined => {
    clock.nowMs += ms;
    watcher.nodes = states.split(' ').map((state, at) => ({ number: at + 1, state, reason: 'It is silent.' }));
    return readiness.reason();
  };
  return { after, data, readiness };
}

test('a manager is ready while some partition has a quorum that it can reach', (t) => {
  t.regex(manager().readiness.reason() ?? '', /no node has answered yet/);
  for (const states of ['up up up up', 'up up dead dead', 'up unreachable unreachable unreachable']) {
    t.is(manager().after(0, states), undefined, states);
  }
  t.regex(manager().after(0, 'up dead dead up') ?? '', /no partition has a quorum/);
  t.regex(manager().after(0, 'unreachable unreachable unreachable starting') ?? '', /no node serves.*It is silent/);
});

test('a manager stays ready through a slow poll but not an outage, and recovers at once', (t) => {
  const { after } = manager();
  const silence = 'unreachable unreachable unreachable unreachable';
  t.is(after(0, 'up up up up'), undefined);
  t.is(after(READY_GRACE_MS - 1, silence), undefined);
  t.regex(after(1, silence) ?? '', /no node serves/);
  t.is(after(1, 'up up up up'), undefined);
});

test('a manager is not ready if the nodes refuse its client access key, but is ready if it has no such key', (t) => {
  const { after, data } = manager();
  data.client.stats.connections = 0;
  t.regex(after(0, 'up up up up') ?? '', /no connection for data: the key was refused/);
  data.hasKey = false;
  t.is(after(0, 'up up up up'), undefined);
});
