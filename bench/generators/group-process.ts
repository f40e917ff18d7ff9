/**
 * The readers of one consumer group, one for each connection. A reader acknowledges its entries and adds their successors, so one
 * operation is one entry added, delivered and acknowledged. It speaks the generator's jobs.
 */
import { type ChainableCommander, Redis } from 'ioredis';
import { startCpuMeter } from '../usage.js';
import type { Job, RunResult } from './jobs.js';
import { serveJobs } from './serve-jobs.js';

const ADD = ['jobs', 'MAXLEN', '~', 10_000, '*', 'body', 'x'.repeat(100)] as const;
let clients: Redis[] = [];

/** Only MemDB has a password. Valkey must be told to wait for a replica's disk. */
async function durably(pipeline: ChainableCommander): Promise<[Error | null, unknown][]> {
  return (await (process.env.MEMDB_BENCH_PASSWORD ? pipeline : pipeline.call('WAITAOF', 1, 1, 0)).exec()) ?? [];
}

async function measure({ depth, seconds, serverPids }: Job & { kind: 'closed' }): Promise<RunResult> {
  const [cpu, startMs] = [startCpuMeter(serverPids), performance.now()];
  const counts = { operations: 0, errors: 0, mismatches: 0 };
  const read = async (redis: Redis, name: number): Promise<void> => {
    while (performance.now() < startMs + 1000 * seconds) {
      const [[error, reply]] = await durably(
        redis.pipeline().xreadgroup('GROUP', 'g', `${name}`, 'COUNT', depth, 'BLOCK', 0, 'STREAMS', 'jobs', '>'),
      );
      if (error !== null) throw error;
      const ids = (reply as [string, [string, unknown][]][])[0][1].map(([id]) => id);
      const replies = await durably(ids.reduce((all) => all.xadd(...ADD), redis.pipeline().xack('jobs', 'g', ...ids)));
      counts.operations += ids.length;
      counts.errors += replies.filter(([error]) => error !== null).length;
      counts.mismatches += Number(replies[0][1] !== ids.length);
    }
  };
  await Promise.all(clients.map(read));
  return { ...counts, seconds: (performance.now() - startMs) / 1000, ...cpu(), latency: undefined };
}

serveJobs(async (job) => {
  if (job.kind === 'closed') return await measure(job);
  if (job.kind === 'connect') {
    const { MEMDB_BENCH_PASSWORD: password, MEMDB_BENCH_DATABASE: db } = process.env;
    const portOf = (at: number): number => job.ports[at % job.ports.length];
    clients = Array.from(
      { length: job.connections },
      (_, at) => new Redis(portOf(at), '127.0.0.1', { password, db: Number(db) }),
    );
    await clients[0].xgroup('CREATE', 'jobs', 'g', '$', 'MKSTREAM');
  } else if (job.kind === 'fill') for (let added = 0; added < job.count; added++) await clients[0].xadd(...ADD);
  else throw new Error(`a consumer group does not ${job.kind}`);
  return undefined;
});
