import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '@memdb/client';
import type { Context } from '../context.js';
import { residentBytes } from '../cpu-time.js';
import { type GeneratorHandle, startGenerator, startWatcher } from '../generators/generator-handle.js';
import { Histogram } from '../generators/histogram.js';
import type { RunResult } from '../generators/jobs.js';
import { keyText } from '../generators/key-space.js';
import { type MemdbPeer, memdbMetric, startMemdb } from '../peers/memdb.js';
import { prepare, type Side } from './rounds.js';
import { atLeast, rowOfRounds } from './row.js';

const KEYS = 100_000;
const WRITERS = 51;
const DEPTH = 16;
const WATCHERS = 1000;
/** Enough for their memory to stand out from what a node takes anyway. */
const IDLE_WATCHERS = 30_000;
/** Watches begin so long before the writers are measured, and end so long after. */
const MARGIN_SECONDS = 0.3;
/** Of the rate at depth 1. At the higher one, two cores have no time left for the watchers. */
const LOAD_SHARES = [0.5, 0.1];
const PROBE_EVERY_MS = 5;
/** Three nodes on few cores take long to compile what is hot. */
const WARM_SECONDS = 15;
/** Rounds are so many times as long as others: a step of a saturated node may take most of a second. */
const ROUND_FACTOR = 4;

/** Each of these has 100 keys. */
const PREFIXES = Array.from({ length: WATCHERS }, (_, at) => keyText(at * (KEYS / WATCHERS)).slice(0, -2));
const ALL_KEYS = ['key:'];

type Load = { readonly kind: 'closed'; readonly depth: number } | { readonly kind: 'open'; readonly rate: number };

interface Watched {
  readonly context: Context;
  readonly writer: Side;
  readonly watcher: GeneratorHandle;
}

/** What watchers at one of three nodes cost those who write, how soon they hear of a write, and their memory. */
export async function watchRows(context: Context): Promise<void> {
  const { children, options, progress, rows } = context;
  const { profileDirectory } = options;
  const memdb = await startMemdb(children, { durability: 'sync', nodes: 3, profileDirectory });
  const generator = startGenerator(children, 'memdb', undefined, memdb.credentials);
  const watcher = startWatcher(children, memdb.credentials);
  const watched = { context, writer: { generator, pids: memdb.pids }, watcher };
  await generator.connect(memdb.ports, WRITERS);
  await watcher.connect(memdb.ports, WATCHERS);
  await prepare([watched.writer], 'set', KEYS);
  const comparisons = [
    ['one watcher of all keys', ALL_KEYS, 'no watcher', []],
    ['1,000 watchers that share all keys out', PREFIXES, 'one watcher', ALL_KEYS],
    ['1,000 watchers of the same 100 keys', PREFIXES.map(() => PREFIXES[0]), 'one watcher', [PREFIXES[0]]],
  ] as const;
  for (const prefixes of [[], PREFIXES]) await writeBeside(watched, prefixes, WARM_SECONDS);
  const roundSeconds = ROUND_FACTOR * options.seconds;
  for (const [title, prefixes, peer, peerPrefixes] of comparisons) {
    progress(title);
    const rounds: { memdb: RunResult[]; peer: RunResult[] } = { memdb: [], peer: [] };
    for (let round = 0; round < options.rounds; round++) {
      rounds.memdb.push(await writeBeside(watched, prefixes, roundSeconds));
      rounds.peer.push(await writeBeside(watched, peerPrefixes, roundSeconds));
    }
    rows.push(rowOfRounds(`quorum SET, ${title}`, peer, rounds, prefixes.length > 1 ? { target: atLeast(0.9) } : {}));
  }
  // Requests at a set rate come one by one, so the full load is that of such requests.
  const full = await writeBeside(watched, ALL_KEYS, roundSeconds, { kind: 'closed', depth: 1 });
  const db = await connect(memdb.url);
  try {
    for (const share of LOAD_SHARES)
      await measureDelays(watched, db, memdb, Math.round((share * full.operations) / full.seconds));
  } finally {
    await db.close();
  }
  await Promise.all([generator.stop(), watcher.stop(), memdb.stop()]);
  await measureMemory(context);
}

/** Writes as fast as it goes, or at a rate, while these prefixes are watched. */
async function writeBeside(
  { writer, watcher }: Watched,
  prefixes: readonly string[],
  seconds: number,
  load: Load = { kind: 'closed', depth: DEPTH },
): Promise<RunResult> {
  const serverPids = writer.pids;
  const watch = { kind: 'watch', prefixes, seconds: seconds + 2 * MARGIN_SECONDS, serverPids } as const;
  const [written] = await Promise.all([
    sleep(MARGIN_SECONDS * 1000).then(() => writer.generator.measure({ ...load, seconds, serverPids })),
    prefixes.length === 0 ? undefined : watcher.measure(watch),
  ]);
  return written;
}

async function measureDelays(watched: Watched, db: Client, memdb: MemdbPeer, rate: number): Promise<void> {
  const { options, progress, notes } = watched.context;
  const seconds = options.rounds * options.seconds;
  for (const [others, prefixes] of [
    ['no other watcher', []],
    ['one watcher of all keys', ALL_KEYS],
    ['1,000 watchers that share all keys out', PREFIXES],
  ] as const) {
    const title = `from acknowledgement to event at ${rate.toLocaleString('en')} SETs a second, beside ${others}`;
    progress(title);
    const [{ delays, writes }] = await Promise.all([
      probe(db, memdb, seconds),
      writeBeside(watched, prefixes, seconds, { kind: 'open', rate }),
    ]);
    const { p50Ms, p99Ms } = delays.percentiles();
    const own = `the SET itself took ${writes.percentiles().p50Ms.toFixed(1)} ms`;
    notes.push(`${title}: p50 ${p50Ms.toFixed(1)} ms, p99 ${p99Ms.toFixed(1)} ms; ${own}`);
  }
}

/** Writes new keys, each at its time, and watches them at the node that the others watch at. */
async function probe(db: Client, memdb: MemdbPeer, seconds: number): Promise<Record<'delays' | 'writes', Histogram>> {
  const watch = await watchAtFirstNode(db, memdb);
  const count = (seconds * 1000) / PROBE_EVERY_MS;
  const heardMs = new Map<string, number>();
  const hearing = (async (): Promise<void> => {
    for await (const { key } of watch.events) {
      if (key !== undefined && !heardMs.has(key)) heardMs.set(key, performance.now());
      if (heardMs.size === count) return;
    }
  })();
  const startMs = performance.now() + MARGIN_SECONDS * 1000;
  const writes = new Histogram();
  const write = async (_: unknown, at: number): Promise<readonly [string, number]> => {
    await sleep(startMs + at * PROBE_EVERY_MS - performance.now());
    const sentMs = performance.now();
    await db.set(watch.prefix + at, 'x');
    writes.record(performance.now() - sentMs);
    return [watch.prefix + at, performance.now()];
  };
  const [acknowledged] = await Promise.all([Promise.all(Array.from({ length: count }, write)), hearing]);
  const delays = new Histogram();
  for (const [key, atMs] of acknowledged) delays.record(Math.max(0, (heardMs.get(key) ?? Number.NaN) - atMs));
  return { delays, writes };
}

/** The client chooses the node by the prefix, so prefixes are tried until the first node reads a key of one. */
async function watchAtFirstNode(
  db: Client,
  memdb: MemdbPeer,
): Promise<{ readonly prefix: string; readonly events: ReturnType<Client['watch']> }> {
  const readElsewhere = async (): Promise<number> => {
    const counts = await Promise.all(
      memdb.httpPorts.slice(1).map((port) => memdbMetric(port, 'memdb_watch_reads_total')),
    );
    return counts.reduce((sum, count) => sum + count);
  };
  for (;;) {
    const prefix = `probe:${performance.now()}:`;
    const before = await readElsewhere();
    const events = db.watch({ prefix, from: 'now' });
    await events.next();
    await Promise.all([events.next(), db.delete(prefix)]);
    if ((await readElsewhere()) === before) return { prefix, events };
    await events.return();
  }
}

/** Of a fresh node, whose heap has no room to spare. */
async function measureMemory({ children, notes, progress }: Context): Promise<void> {
  progress('memory of watchers');
  const memdb = await startMemdb(children, { durability: 'sync', nodes: 1, profileDirectory: undefined });
  const watcher = startWatcher(children, memdb.credentials);
  await watcher.connect(memdb.ports, WATCHERS / 10);
  const before = residentBytes(memdb.pids[0]);
  const prefixes = Array.from({ length: IDLE_WATCHERS }, (_, at) => keyText(at));
  await watcher.ask({ kind: 'watch', prefixes, seconds: 3, serverPids: memdb.pids });
  const waiting = await memdbMetric(memdb.httpPorts[0], 'memdb_watchers');
  const bytes = Math.round((residentBytes(memdb.pids[0]) - before) / waiting);
  notes.push(
    `${waiting.toLocaleString('en')} watchers that wait: RSS grew by ${bytes.toLocaleString('en')} bytes for each`,
  );
  await Promise.all([watcher.stop(), memdb.stop()]);
}
