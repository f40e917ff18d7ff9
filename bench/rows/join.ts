import type { Context } from '../context.js';
import { type GeneratorHandle, startGenerator } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { KEY_BYTES, VALUE_BYTES } from '../generators/key-space.js';
import type { Operation } from '../generators/request-pool.js';
import { type MemdbPeer, memdbMetric, startMemdb } from '../peers/memdb.js';
import { prepare } from './rounds.js';
import { rowOfP99 } from './row.js';
import { TARGETS } from './targets.js';

const KEYS = 1_000_000;
const CONNECTIONS = 51;
const FOUNDERS = 3;
/** Windows whose latency is taken while nothing moves, and at least while a node joins. */
const WINDOWS = 10;
const WINDOW_SECONDS = 1;
/** Requests a second: far below what three nodes and the newcomer do on two cores. */
const LOADS: readonly { readonly operation: Operation; readonly rate: number }[] = [
  { operation: 'set', rate: 2000 },
  { operation: 'get', rate: 4000 },
];
/** Of a cluster, unless it is said otherwise. */
const PARTITIONS = 256;
/** A record of this size needs no padding (docs/log-format.md). */
const RECORD_BYTES: number = 24 + KEY_BYTES + VALUE_BYTES;

/**
 * A node joins a cluster of three that holds a million keys: latency under a set rate while it does, beside the same
 * before, and what it takes beside what it must. One more joins for each kind of request.
 */
export async function joinRows(context: Context): Promise<void> {
  const { children, options } = context;
  const { profileDirectory } = options;
  const joiners = LOADS.length;
  const memdb = await startMemdb(children, { durability: 'sync', nodes: FOUNDERS, joiners, profileDirectory });
  const generator = startGenerator(children, 'memdb', undefined, memdb.credentials);
  await generator.connect(memdb.ports.slice(0, FOUNDERS), CONNECTIONS);
  context.progress('a million keys for nodes that join');
  await generator.ask({ kind: 'fill', first: 0, count: KEYS, depth: 64 });
  for (const [index, { operation, rate }] of LOADS.entries()) {
    await joinRow(context, memdb, generator, FOUNDERS + index, operation, rate);
  }
  await generator.stop();
  await memdb.stop();
}

async function joinRow(
  context: Context,
  memdb: MemdbPeer,
  generator: GeneratorHandle,
  node: number,
  operation: Operation,
  rate: number,
): Promise<void> {
  const title = `p99 of ${operation.toUpperCase()} at ${rate} a second while node ${node + 1} joins`;
  context.progress(title);
  await prepare([{ generator, pids: memdb.pids }], operation, KEYS);
  const job = { kind: 'open', rate, seconds: WINDOW_SECONDS, serverPids: memdb.pids } as const;
  const before: RunResult[] = [];
  await generator.measure(job);
  while (before.length < WINDOWS) before.push(await generator.measure(job));
  const during: RunResult[] = [];
  const startMs = performance.now();
  memdb.launch(node);
  let secondsUntilMember = Number.NaN;
  while (Number.isNaN(secondsUntilMember)) {
    during.push(await generator.measureUnchecked(job));
    if (await isMember(memdb, node)) secondsUntilMember = (performance.now() - startMs) / 1000;
  }
  const errors = during.reduce((sum, run) => sum + run.errors, 0);
  const partitions = await memdbMetric(memdb.httpPorts[node], 'memdb_transfer_partitions_total');
  const taken = await memdbMetric(memdb.httpPorts[node], 'memdb_transfer_bytes_total');
  const necessary = ((KEYS * partitions) / PARTITIONS) * RECORD_BYTES;
  context.notes.push(
    `node ${node + 1} joined in ${secondsUntilMember.toFixed(1)} s: took ${mebibytes(taken)} for ${partitions} of ` +
      `${PARTITIONS} partitions, ${(taken / necessary).toFixed(2)} × what they hold; ${errors} requests failed`,
  );
  context.rows.push(rowOfP99(title, 'before', during, before, TARGETS.join));
}

/** Whether the change is over that admits a node: it serves, and has nothing to fill. */
async function isMember(memdb: MemdbPeer, node: number): Promise<boolean> {
  try {
    const full = await memdbMetric(memdb.httpPorts[node], 'memdb_transfer_partitions_total');
    return full > 0 && (await memdbMetric(memdb.httpPorts[node], 'memdb_transfer_partitions')) === 0;
  } catch {
    // It does not listen yet.
    return false;
  }
}

function mebibytes(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}
