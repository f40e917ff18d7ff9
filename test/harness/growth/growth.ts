import type { Client, ClusterTopology } from '@memdb/client';
import { copysetsOf } from '@memdb/protocol';
import { Redis } from 'ioredis';
import { isConnecting } from '../../../src/cluster/epochs/epoch-roles.js';
import type { Teardown } from '../../system/e2e/teardown.js';
import { hold } from '../../system/fault/events.js';
import type { RealCluster } from '../../system/fault/real-cluster.js';
import { Callers, clientDoors, type FailedCall, redisDoors } from './callers.js';

export const FOUNDERS = 3;
/** The index of the node that is killed. No Redis client is connected to it. */
const VICTIM = 0;
const DOWN_MS = 3000;
const BATCH_KEYS = 2000;
const POLL_MS = 100;
const CHANGE_MS_MAX = 900_000;

const storedValueOf = (key: string): string => key.padEnd(100, '.');
const inMib = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`;
const secondsSince = (ms: number): string => `${((Date.now() - ms) / 1000).toFixed(1)} s`;

/** Grows a cluster to all its nodes and shrinks it again, `by` nodes at a time, under load. Returns what went wrong. */
export async function growAndShrink(t: Teardown, cluster: RealCluster, keys: number, by: number): Promise<string[]> {
  const bulk = await cluster.connect({ timeoutMs: 60_000 });
  for (const batch of batchesOf(keys)) await bulk.setMany(batch.map((key) => [key, storedValueOf(key)]));
  const callers = await startCallers(t, cluster);
  const operator = new Operator(cluster, await cluster.connect({ role: 'admin', timeoutMs: 30_000 }));
  const sizes = [cluster.nodes.length];
  while (sizes[0] > FOUNDERS) sizes.unshift(Math.max(FOUNDERS, sizes[0] - by));
  const route = [...sizes, ...sizes.toReversed().slice(1)];
  const begunMs = Date.now();
  // One kill on the way up, and one on the way down.
  const firstKill = Math.floor((sizes.length - 1) / 4);
  for (const [at, to] of route.slice(1).entries()) {
    const [sinceMs, bytes, failed] = [Date.now(), operator.bytesCopied, callers.failed.length];
    const kills = at === firstKill || at === route.length - 2 - firstKill;
    callers.slowestMs = 0;
    const copysets = copysetsOf(await operator.resize(route[at], to, kills)).map(({ length }) => length);
    console.log(
      `${route[at]} → ${to} nodes (${copysets.join(' + ')})${kills ? ', with a kill' : ''}: ${secondsSince(sinceMs)}, ` +
        `${inMib(operator.bytesCopied - bytes)} copied, slowest call ${callers.slowestMs} ms, ${callers.failed.length - failed} failed`,
    );
  }
  console.log(`in all: ${secondsSince(begunMs)}, ${inMib(operator.bytesCopied)} copied`);
  await callers.stop();
  let lost = 0;
  for (const batch of batchesOf(keys)) {
    const found = await bulk.getMany(batch, { consistency: 'quorum' });
    lost += batch.filter((key, at) => found[at].value !== storedValueOf(key)).length;
  }
  const unexcused = callers.failed.filter((call) => !operator.wasUnderWayAtKill(call));
  console.log(
    `${callers.failed.length} of ${callers.calls} calls failed, ${unexcused.length} of them apart from a kill; ${lost} of ${keys} keys are lost`,
  );
  return [
    ...(lost === 0 ? [] : ['keys are lost']),
    ...callers.wrong,
    ...unexcused.map(
      (call) => `${new Date(call.begunMs).toISOString()}, after ${call.endedMs - call.begunMs} ms: ${call.text}`,
    ),
  ];
}

function* batchesOf(keys: number): Generator<string[]> {
  for (let first = 0; first < keys; first += BATCH_KEYS)
    yield Array.from({ length: Math.min(BATCH_KEYS, keys - first) }, (_, at) => `key:${first + at}`);
}

async function startCallers(t: Teardown, cluster: RealCluster): Promise<Callers> {
  const client = await cluster.connect();
  const doors = [...clientDoors(client), ...clientDoors(client), ...clientDoors(client)];
  for (const [node, db] of [
    [1, 0],
    [2, 0],
    [1, 16],
    [2, 17],
  ]) {
    const redis = new Redis(cluster.redisUrl(node), { db, retryStrategy: () => null });
    t.teardown(() => redis.disconnect());
    doors.push(...redisDoors(redis));
  }
  const callers = new Callers(doors);
  t.teardown(() => callers.stop());
  return callers;
}

/** Starts, kills and takes out nodes, and counts what they copy. */
class Operator {
  readonly #cluster: RealCluster;
  readonly #admin: Client['admin'];
  readonly #bytesByProcess: Map<number, number> = new Map();
  readonly #kills: { readonly sentMs: number; readonly endedMs: number }[] = [];

  constructor(cluster: RealCluster, { admin }: Client) {
    this.#cluster = cluster;
    this.#admin = admin;
  }

  get bytesCopied(): number {
    return [...this.#bytesByProcess.values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  wasUnderWayAtKill(call: FailedCall): boolean {
    return this.#kills.some(({ sentMs, endedMs }) => call.begunMs <= endedMs && call.endedMs >= sentMs);
  }

  async resize(from: number, to: number, kills: boolean): Promise<ClusterTopology> {
    const { nodes, addresses } = this.#cluster;
    for (const node of nodes.slice(from, to)) node.launch();
    const going = (await this.#admin.topology()).nodes.filter(({ address }) => addresses.indexOf(address) >= to);
    await Promise.all(
      going.map(({ number }) => this.#admin.change({ kind: 'leave', node: number }, { node: FOUNDERS })),
    );
    if (kills) {
      await this.#until((topology) => topology.pending !== undefined && !isConnecting(topology));
      await this.#countBytes(VICTIM + 1, VICTIM);
      const sentMs = Date.now();
      await nodes[VICTIM].kill();
      this.#kills.push({ sentMs, endedMs: Date.now() });
      await hold(DOWN_MS);
      await nodes[VICTIM].start();
    }
    const settled = await this.#until((topology) => topology.pending === undefined && topology.nodes.length === to);
    for (const { number, address } of settled.nodes) await this.#countBytes(number, addresses.indexOf(address));
    return settled;
  }

  async #countBytes(number: number, index: number): Promise<void> {
    const counters = (await this.#admin.metrics(number)).counters as Record<string, number>;
    this.#bytesByProcess.set(this.#cluster.node(index).program.pid, counters.transfer_bytes_total);
  }

  async #until(holds: (topology: ClusterTopology) => boolean): Promise<ClusterTopology> {
    for (const untilMs = Date.now() + CHANGE_MS_MAX; Date.now() < untilMs; await hold(POLL_MS)) {
      const topology = await this.#admin.topology();
      if (holds(topology)) return topology;
    }
    throw new Error(`a reconfiguration has not ended after ${CHANGE_MS_MAX / 1000} s`);
  }
}
