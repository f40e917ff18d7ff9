import { setTimeout as sleep } from 'node:timers/promises';
import { type Context, type Part, partOfLoads } from '../context.js';
import { Distance } from '../distance.js';
import { atFixedRate, Calls } from '../generators/fixed-rate.js';
import { Histogram } from '../generators/histogram.js';
import {
  openEtcd,
  openOwnClient,
  openRedisOfMemdb,
  openValkey,
  POOL_SIZE,
  type ZoneClient,
} from '../generators/zone-clients.js';
import { startEtcd } from '../peers/etcd.js';
import { memdbMetric, withMemdb } from '../peers/memdb.js';
import { SentinelGroup } from '../peers/sentinel.js';

const ZONES = [0, 1, 2];
const ROUND_TRIP_MS = 2;
/** Of all zones together. */
const CALLS_PER_SECOND = 600;
const [WARM_SECONDS, SECONDS, KILL_SECONDS] = [10, 10, 6];

export const zones: Part = {
  ...partOfLoads('latency across three zones, and the pause when one dies, beside Valkey with Sentinel and etcd', {
    memdb: (context) => atDistance(context, measureMemdb),
    valkey: (context) => atDistance(context, measureValkey),
    etcd: (context) => atDistance(context, measureEtcd),
  }),
  takesOther: false,
};

async function atDistance(context: Context, measure: (context: Context, distance: Distance) => Promise<void>) {
  const distance = new Distance(context.children, ROUND_TRIP_MS);
  await measure(context, distance);
  await distance.close();
  context.notes.push(`(a round trip between those zones took ${distance.roundTripMs.toFixed(1)} ms)`);
}

function measureMemdb(context: Context, distance: Distance): Promise<void> {
  const options = { durability: 'sync', nodes: 3, profileDirectory: undefined, distance } as const;
  return withMemdb(context.children, options, async (nodes) => {
    const groups = [
      await Promise.all(ZONES.map((zone) => openOwnClient(nodes, distance, zone))),
      await Promise.all(ZONES.map((zone) => openRedisOfMemdb(nodes, zone, 0, POOL_SIZE))),
      await Promise.all(ZONES.map((zone) => openRedisOfMemdb(nodes, zone, 16, POOL_SIZE))),
    ];
    await measure(context, groups, async () => {
      const steps = await Promise.all(nodes.httpPorts.map((port) => memdbMetric(port, 'memdb_journal_replay_steps')));
      const zone = steps.indexOf(Math.max(...steps));
      return [zone, () => process.kill(nodes.pids[zone], 'SIGKILL')];
    });
  });
}

async function measureValkey(context: Context, distance: Distance): Promise<void> {
  const group = await SentinelGroup.start(context.children, distance);
  const clients = await Promise.all(ZONES.map((zone) => openValkey(group, distance, zone)));
  await measure(context, [clients], async () => [0, () => group.killZone(0)]);
  await group.stop();
}

async function measureEtcd(context: Context, distance: Distance): Promise<void> {
  const etcd = await startEtcd(context.children, [], distance);
  await measure(context, [await Promise.all(etcd.ports.map(openEtcd))], async () => {
    const leads = await Promise.all(etcd.ports.map((port) => memdbMetric(port, 'etcd_server_is_leader')));
    return [leads.indexOf(1), () => process.kill(etcd.pids[leads.indexOf(1)], 'SIGKILL')];
  });
  await etcd.stop();
}

/** The calls of a client in each zone, by their titles. Those of one title share a histogram. */
function callsOf(clients: readonly ZoneClient[]): [title: string, calls: Calls[]][] {
  return Object.keys(clients[0].calls).map((title) => {
    const latency = new Histogram();
    return [title, clients.map(({ calls }) => new Calls(calls[title], latency))];
  });
}

/**
 * Each group of clients runs alone, and then all together while the zone of the proposer, primary or leader dies. The clients of
 * that zone die with it.
 */
async function measure(
  { notes, options }: Context,
  groups: readonly (readonly ZoneClient[])[],
  victim: () => Promise<readonly [zone: number, kill: () => unknown]>,
): Promise<void> {
  const lines = new Map<string, string>();
  try {
    for (const rows of groups.map(callsOf)) {
      const all = rows.flatMap(([, calls]) => calls);
      await atFixedRate(all, CALLS_PER_SECOND, options.warmSeconds ?? WARM_SECONDS);
      await atFixedRate(all, CALLS_PER_SECOND, SECONDS);
      if (all.some(({ errors }) => errors !== 0)) throw new Error('calls have failed while all zones were up');
      for (const [title, [{ latency }]] of rows) {
        const { p50Ms, p99Ms } = latency.percentiles();
        lines.set(title, `${title}: p50 ${p50Ms.toFixed(1)} ms, p99 ${p99Ms.toFixed(1)} ms`);
      }
    }
    const [dead, kill] = await victim();
    const rows = groups.flatMap((clients) => callsOf(clients.filter((_, zone) => zone !== dead)));
    const all = rows.flatMap(([, calls]) => calls);
    await Promise.all([atFixedRate(all, (2 * CALLS_PER_SECOND) / 3, KILL_SECONDS), sleep(1000).then(kill)]);
    for (const [title, calls] of rows) {
      const errors = calls.reduce((sum, one) => sum + one.errors, 0);
      const seconds = (calls[0].latency.percentiles().maxMs / 1000).toFixed(2);
      notes.push(`${lines.get(title)}; at a kill the longest took ${seconds} s, and ${errors} attempts failed`);
    }
  } finally {
    await Promise.all(groups.flat().map((client) => client.close()));
  }
}
