import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { type Context, OTHER } from '../context.js';
import { Histogram } from '../generators/histogram.js';
import { repeat } from '../generators/load.js';
import { redisPassword } from '../generators/redis-opening.js';
import { type MemdbPeer, memdbMetric } from '../peers/memdb.js';
import { ATOMIC_DATABASE, fillWith, onThreeNodes, pipelinesTo } from './pipelines.js';
import { inRounds, KEYS } from './rounds.js';
import { atMost, rowOfFigures } from './row.js';
import { PLAIN_SET } from './workload-loads.js';

const LOAD = repeat({ order: 'uniform', count: KEYS }, PLAIN_SET);
const WARM_SECONDS = 20;
/** Between two looks at the metrics; a small part of a journal. */
const WINDOW_WRITES = 2000;
const WINDOWS_MAX = 1000;
/** A journal counts as full at this share of the longest one seen. */
const FULL_SHARE = 0.9;
const WAIT_MS_MAX = 30_000;

interface Journal {
  readonly proposer: number;
  readonly replayFuel: number;
  readonly isInCheckpoint: boolean;
}

/** A stretch of writes, and the journal at its ends. Metrics are read between stretches, so they delay no command. */
interface Window {
  readonly before: Journal;
  readonly after: Journal;
  readonly latenciesMs: readonly number[];
}

/** Writes until `isLast` holds for a window, and returns all. */
type WriteUntil = (isLast: (window: Window) => boolean) => Promise<Window[]>;

const endsCheckpoint = ({ before, after }: Window): boolean => after.replayFuel < before.replayFuel;

/** The p99 of SET at depth 1, over as many checkpoints as there are rounds. */
export function checkpointRow(context: Context): Promise<void> {
  return underWrites(context, 'checkpoints', 1, async (writeUntil) => {
    const windows = (await inRounds(context, () => writeUntil(endsCheckpoint))).flat();
    const [during, between] = [true, false].map((isDuring) => {
      const own = windows.filter(
        (window) =>
          (window.before.isInCheckpoint || window.after.isInCheckpoint || endsCheckpoint(window)) === isDuring,
      );
      if (own.length === 0) throw new Error('one checkpoint followed the other without a pause');
      const histogram = new Histogram();
      for (const { latenciesMs } of own) for (const ms of latenciesMs) histogram.record(ms);
      context.notes.push(`${own.length * WINDOW_WRITES} writes ${isDuring ? 'during' : 'between'} checkpoints`);
      return histogram.percentiles();
    });
    const row = rowOfFigures(
      'p99 of SET during checkpoints',
      'milliseconds',
      'between them',
      during.p99Ms,
      between.p99Ms,
      atMost(3),
    );
    context.rows.push({ ...row, latency: { memdb: during, peer: between } });
  });
}

/** The journal is longest just before a checkpoint ends. Then the proposer is killed, while a client writes at each other node. */
export function failoverRow(context: Context): Promise<void> {
  return underWrites(context, 'failover', 16, async (writeUntil, memdb) => {
    const longest = Math.max(...(await writeUntil(endsCheckpoint)).map(({ before }) => before.replayFuel));
    const fillJournal = () => writeUntil(({ after }) => after.replayFuel >= FULL_SHARE * longest);
    await killProposerRow(context, memdb, 'longest wait after kill -9 of the proposer', 500, fillJournal);
  });
}

/** Reports how long writes at the other nodes wait when the proposer is killed, right after `prepare`. */
export async function killProposerRow(
  context: Context,
  memdb: MemdbPeer,
  title: string,
  targetMs: number,
  prepare: () => Promise<unknown>,
): Promise<void> {
  const options = { host: '127.0.0.1', password: redisPassword(memdb.credentials), db: ATOMIC_DATABASE };
  const clients = memdb.redisPorts.map((port) => new Redis({ ...options, port, retryStrategy: () => null }));
  const errors: string[] = [];
  const usualMs = await longestWaitMs(clients, errors);
  await prepare();
  const { proposer, replayFuel } = await journalOf(memdb);
  clients.splice(proposer, 1)[0].disconnect();
  const waiting = longestWaitMs(clients, errors);
  process.kill(memdb.pids[proposer], 'SIGKILL');
  context.rows.push(rowOfFigures(title, 'milliseconds', 'before', await waiting, usualMs, atMost(targetMs, 'figure')));
  context.notes.push(
    `${title}: a journal of ${Math.round(replayFuel)} steps; ${errors.length} error replies`,
    ...new Set(errors),
  );
  for (const client of clients) client.disconnect();
}

/** Each client writes 200 times. A write that fails is sent again, and its wait goes on. */
async function longestWaitMs(clients: readonly Redis[], errors: string[]): Promise<number> {
  let longestMs = 0;
  const writeAll = async (client: Redis): Promise<void> => {
    for (let key = 0; key < 200; key++) {
      const startMs = performance.now();
      while ((await client.set(`probe:${key}`, 'v').catch((error) => errors.push(`${error}`))) !== 'OK') {
        if (performance.now() - startMs > WAIT_MS_MAX) throw new Error(`no write succeeds: ${errors.at(-1)}`);
        await sleep(1);
      }
      longestMs = Math.max(longestMs, performance.now() - startMs);
    }
  };
  await Promise.all(clients.map(writeAll));
  return longestMs;
}

function underWrites(
  context: Context,
  row: string,
  depth: number,
  use: (writeUntil: WriteUntil, memdb: MemdbPeer) => Promise<void>,
): Promise<void> {
  if (context.options.otherCheckout !== undefined) context.notes.push(`${row}: not measured on the ${OTHER}`);
  return onThreeNodes(context, row, undefined, async (memdb) => {
    const side = await pipelinesTo(context, memdb, ATOMIC_DATABASE);
    await fillWith(side, KEYS, PLAIN_SET, 16);
    const job = { kind: 'load', load: LOAD, depth, serverPids: [] } as const;
    await side.generator.measure({ ...job, seconds: context.options.warmSeconds ?? WARM_SECONDS });
    const writeUntil: WriteUntil = async (isLast) => {
      const windows: Window[] = [];
      for (let before = await journalOf(memdb); windows.length < WINDOWS_MAX;) {
        const { latenciesMs = [] } = await side.generator.measure({
          ...job,
          actions: WINDOW_WRITES,
          listsLatencies: true,
        });
        const window = { before, after: await journalOf(memdb), latenciesMs };
        windows.push(window);
        if (isLast(window)) return windows;
        before = window.after;
      }
      throw new Error(`the journal did not get there in ${WINDOWS_MAX * WINDOW_WRITES} writes`);
    };
    await writeUntil(endsCheckpoint);
    await use(writeUntil, memdb);
    await side.generator.stop();
  });
}

async function journalOf({ httpPorts }: MemdbPeer): Promise<Journal> {
  const steps = await Promise.all(httpPorts.map((port) => memdbMetric(port, 'memdb_journal_replay_steps')));
  const proposer = steps.indexOf(Math.max(...steps));
  const running = await memdbMetric(httpPorts[proposer], 'memdb_checkpoints_running');
  return { proposer, replayFuel: steps[proposer], isInCheckpoint: running > 0 };
}
