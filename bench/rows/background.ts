import { setTimeout as sleep } from 'node:timers/promises';
import { GENERATOR_CORE, SERVER_CORE, setAside, setCore } from '../children.js';
import type { Context } from '../context.js';
import { startChores, startGenerator } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { type MemdbPeer, memdbMetric, startMemdb } from '../peers/memdb.js';
import { CONNECTIONS, fill } from './beside-redis.js';
import { prepare, type Side } from './rounds.js';
import { rowOfP99 } from './row.js';
import { TARGETS } from './targets.js';

const KEYS = 1_000_000;
/** Overwritten once, in segments that hold other keys too: compaction has work for some seconds for each. */
const OVERWRITTEN = 600_000;
const WARM_SECONDS = 2;
/** For the other replicas to take what was written. */
const SETTLE_MS = 1000;

/**
 * What a node's other work does to its answers: GETs at half of the rate that it reaches at depth 1, while it compacts its
 * log, compares it with two other replicas and hands it to a backup, beside the same before. The node has its core and the
 * generator its own. What would run on other machines gets only the time that these two leave.
 */
export async function backgroundRows(context: Context): Promise<void> {
  const { children, options, progress } = context;
  const { profileDirectory, rounds, seconds } = options;
  const memdb = await startMemdb(children, { durability: 'sync', nodes: 3, profileDirectory });
  const [pid, ...others] = memdb.pids;
  const connected = async (wire: 'memdb' | 'memdb-one'): Promise<Side> => {
    const generator = startGenerator(children, wire, GENERATOR_CORE, memdb.credentials);
    await generator.connect(memdb.ports.slice(0, 1), CONNECTIONS);
    return { generator, pids: [pid] };
  };
  const writer = await connected('memdb');
  const reader = await connected('memdb-one');
  const chores = startChores(children, memdb.url, memdb.ports[0]);
  progress('a million keys for compaction, comparison and a backup');
  await fill([writer], 0, KEYS);
  await prepare([reader], 'get', KEYS);
  await sleep(SETTLE_MS);
  setCore(pid, SERVER_CORE);
  for (const other of [...others, chores.pid]) setAside(other);

  const closed = { kind: 'closed', depth: 1, seconds: WARM_SECONDS, serverPids: [pid] } as const;
  await reader.generator.measure(closed);
  const most = await reader.generator.measure(closed);
  const rate = Math.round(most.operations / most.seconds / 2);
  const title = 'p99 of GET at half load, with compaction, comparison and a backup';
  progress(title);
  const windows = async (): Promise<RunResult[]> => {
    const job = { kind: 'open', rate, seconds, serverPids: [pid] } as const;
    await reader.generator.measure({ ...job, seconds: WARM_SECONDS });
    const results: RunResult[] = [];
    while (results.length < rounds) results.push(await reader.generator.measure(job));
    return results;
  };
  const without = await windows();

  await writer.generator.ask({ kind: 'fill', first: 0, count: OVERWRITTEN, depth: 4, among: KEYS });
  await sleep(SETTLE_MS);
  const before = await workDone(memdb);
  const busy = { kind: 'chores', keyCount: KEYS, seconds: WARM_SECONDS + rounds * seconds } as const;
  const [during, backup] = await Promise.all([windows(), chores.measure(busy)]);
  const after = await workDone(memdb);
  const [copied, compared] = [after.copied - before.copied, after.compared - before.compared];
  if (copied === 0 || compared === 0) throw new Error('the node did not compact, or did not compare');
  context.rows.push(rowOfP99(title, 'without', during, without, TARGETS.background));
  context.notes.push(
    `half load is ${rate.toLocaleString('en')} GETs a second; in ${backup.seconds.toFixed(1)} s beside them compaction copied ` +
      `${mebibytes(copied)}, ${compared} comparisons ended, and the backup read ${mebibytes(backup.operations)}`,
  );
  for (const generator of [writer.generator, reader.generator, chores]) await generator.stop();
  await memdb.stop();
}

async function workDone({ httpPorts }: MemdbPeer): Promise<{ readonly copied: number; readonly compared: number }> {
  return {
    copied: await memdbMetric(httpPorts[0], 'memdb_compaction_copied_bytes_total'),
    compared: await memdbMetric(httpPorts[0], 'memdb_audit_cycles_total'),
  };
}

function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}
