/**
 * The process that keeps a node busy with other work than the requests that are measured, `chores-process.js PORT`: it
 * reads the log of the node with that port over and over, as `memdb backup` does, and overwrites keys meanwhile, so that
 * comparisons find replicas that differ. It speaks the generator's jobs, and counts the bytes of log as its operations.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type NodeSnapshot, type SnapshotSegment } from '@memdb/client';
import { BACKUP_CHUNK_BYTES_MAX } from '@memdb/protocol';
import type { Job, RunResult } from './jobs.js';
import { keyText, valueText } from './key-space.js';
import { serveJobs } from './serve-jobs.js';

/** As many as `memdb backup` asks for at once. */
const CHUNKS_IN_FLIGHT = 4;
/** At most 500 writes a second. */
const WRITES_AT_ONCE = 5;
const WRITE_PAUSE_MS = 10;
/** This process gets only the time that others leave. */
const TIMEOUT_MS = 30_000;

const db = await connect(process.env.MEMDB_BENCH_URL ?? '', { connectTimeoutMs: TIMEOUT_MS });
const node = (await db.admin.topology()).nodes.find(({ address }) => address.endsWith(`:${process.argv[2]}`));
let untilMs = 0;
let bytesRead = 0;

async function backUp(number: number): Promise<void> {
  while (performance.now() < untilMs) {
    const snapshot = await db.openSnapshot(number, { timeoutMs: TIMEOUT_MS });
    for (const segment of snapshot.segments) await readSegment(snapshot, segment);
    await snapshot.close();
  }
}

async function readSegment(snapshot: NodeSnapshot, segment: SnapshotSegment): Promise<void> {
  let next = 0;
  const readChunks = async (): Promise<void> => {
    while (next < segment.bytes && performance.now() < untilMs) {
      const offset = next;
      next += BACKUP_CHUNK_BYTES_MAX;
      const chunk = await snapshot.read(segment, offset);
      bytesRead += chunk.length;
    }
  };
  await Promise.all(Array.from({ length: CHUNKS_IN_FLIGHT }, readChunks));
  await snapshot.letGo(segment);
}

async function overwrite(keyCount: number): Promise<void> {
  while (performance.now() < untilMs) {
    const keys = Array.from({ length: WRITES_AT_ONCE }, () => Math.floor(Math.random() * keyCount));
    const options = { consistency: 'one', timeoutMs: TIMEOUT_MS } as const;
    await Promise.all(keys.map((key) => db.set(keyText(key), valueText(key), options)));
    await sleep(WRITE_PAUSE_MS);
  }
}

async function run(job: Job): Promise<RunResult> {
  if (job.kind !== 'chores') throw new Error(`chores do not ${job.kind}`);
  if (node === undefined) throw new Error(`no node has the port ${process.argv[2]}`);
  const startMs = performance.now();
  untilMs = startMs + job.seconds * 1000;
  bytesRead = 0;
  await Promise.all([backUp(node.number), overwrite(job.keyCount)]);
  const seconds = (performance.now() - startMs) / 1000;
  const cpu = { serverCpuNs: Number.NaN, generatorCpuNs: Number.NaN };
  return { operations: bytesRead, seconds, errors: 0, mismatches: 0, ...cpu, latency: undefined };
}

serveJobs(run);
