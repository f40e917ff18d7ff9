/**
 * Counts the words of text files with counters of a running development cluster, from several writers at once, while
 * nodes are killed and started again; then compares every count with one that a single process made of the same files.
 *
 *     npm start                                          # in one terminal
 *     node examples/word-count.ts FILE...                # in another
 *
 * Each add counts exactly once, however often it had to be sent, so every count must be that of the single process.
 *
 * Options: --data DIR (default .memdb), --no-kill, --writers N (default 8), --concurrency N (adds of one writer under way,
 * default 64), --json. Ends with 0 when every count is what it must be.
 */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { type Client, connect, MemDbError } from '@memdb/client';
import { explainFailures, RunningCluster } from './running-cluster.ts';

/** For so long an add is tried that surely had no effect, and a read: two of three nodes may be down until they start again. */
const patienceMs = 60_000;
const pauseMs = 100;
/** Nodes are killed when so many parts of all words are counted. */
const kills = [0.25, 0.6];
/** For so long a killed node is down. */
const downMs = 500;
const usage = 'usage: word-count.ts FILE... [--data DIR] [--no-kill] [--writers N] [--concurrency N] [--json]\n';

interface Report {
  files: readonly string[];
  words: number;
  distinct: number;
  countSeconds: number;
  addsPerSecond: number;
  killed: string[];
  /** Adds whose outcome was unknown at first: `resolve` said whether they count. */
  resolved: number;
  /** Adds that had no effect, and were made again. */
  repeated: number;
  /** Counts that are those of the single process, and those that are not. */
  exact: number;
  different: number;
}

explainFailures('word-count', usage);
const { values: options, positionals: files } = parseArgs({
  allowPositionals: true,
  options: {
    data: { type: 'string', default: '.memdb' },
    'no-kill': { type: 'boolean', default: false },
    writers: { type: 'string', default: '8' },
    concurrency: { type: 'string', default: '64' },
    json: { type: 'boolean', default: false },
  },
});
const writers = Number(options.writers);
const concurrency = Number(options.concurrency);
if (files.length === 0 || !(writers >= 1) || !(concurrency >= 1)) {
  process.stderr.write(usage);
  process.exit(2);
}

/** Each run counts under names of its own. */
const prefix = `words:${process.pid}:${Date.now()}:`;
const words = files.flatMap((file) => wordsOf(readFileSync(file, 'utf8')));
const tallies = new Map<string, bigint>();
for (const word of words) tallies.set(word, (tallies.get(word) ?? 0n) + 1n);
const report: Report = {
  files,
  words: words.length,
  distinct: tallies.size,
  countSeconds: 0,
  addsPerSecond: 0,
  killed: [],
  resolved: 0,
  repeated: 0,
  exact: 0,
  different: 0,
};

const cluster = new RunningCluster('word-count', options.data);
await cluster.startStopped();
const clients = await Promise.all(
  Array.from({ length: writers }, () => connect(cluster.clientUrl, { timeoutMs: 5_000 })),
);
try {
  const begin = performance.now();
  await countAll();
  report.countSeconds = (performance.now() - begin) / 1000;
  report.addsPerSecond = Math.round(words.length / report.countSeconds);
  await compareAll();
} finally {
  await Promise.all(clients.map((client) => client.close()));
  await cluster.startStopped();
}
process.stdout.write(options.json ? `${JSON.stringify(report)}\n` : describe(report));
process.exitCode = report.different === 0 ? 0 : 1;

/** Lower case, split at spaces and punctuation. */
function wordsOf(text: string): string[] {
  return text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [];
}

/** Every writer takes the next word that no writer has taken. */
async function countAll(): Promise<void> {
  const entries = words.entries();
  const dueAt = options['no-kill'] ? [] : kills.map((part) => Math.floor(words.length * part));
  const worker = async (client: Client): Promise<void> => {
    for (const [index, word] of entries) {
      if (dueAt.includes(index)) killOneNode();
      await count(client, word);
    }
  };
  await Promise.all(clients.flatMap((client) => Array.from({ length: concurrency }, () => worker(client))));
}

/**
 * Counts exactly once. The client sends an add again, under the same id, until it is answered; where it gives up, or the
 * outcome is unknown to it, `resolve` settles it for good: a copy that is still on its way has no effect any more.
 */
async function count(client: Client, word: string): Promise<void> {
  for (const endMs = performance.now() + patienceMs; ;) {
    try {
      await client.counter(prefix + word).add(1n);
      return;
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      if (error.outcome === 'unknown') {
        report.resolved++;
        const settlement = await resolve(client, error.operationId);
        if (settlement === 'applied') return;
        if (settlement === 'unknown') throw error;
      } else if (!error.retryable) throw error;
      if (performance.now() > endMs) throw error;
      report.repeated++;
      await pause();
    }
  }
}

async function resolve(client: Client, operationId: string | undefined): Promise<string> {
  if (operationId === undefined) throw new Error('an add of unknown outcome has no operation id');
  for (const endMs = performance.now() + patienceMs; ;) {
    try {
      return await client.resolve(operationId);
    } catch (error) {
      if (!(error instanceof MemDbError) || !error.retryable || performance.now() > endMs) throw error;
      await pause();
    }
  }
}

async function compareAll(): Promise<void> {
  // One word each at a time, by all writers.
  const entries = tallies.entries();
  const worker = async (client: Client): Promise<void> => {
    for (const [word, expected] of entries) {
      const value = await read(client, word);
      report[value === expected ? 'exact' : 'different']++;
      if (value !== expected) process.stderr.write(`${word}: ${value} counted, ${expected} times in the files\n`);
    }
  };
  await Promise.all(clients.flatMap((client) => Array.from({ length: concurrency }, () => worker(client))));
}

async function read(client: Client, word: string): Promise<bigint> {
  for (const endMs = performance.now() + patienceMs; ;) {
    try {
      return await client.counter(prefix + word).get();
    } catch (error) {
      if (!(error instanceof MemDbError) || !error.retryable || performance.now() > endMs) throw error;
      await pause();
    }
  }
}

/** Kills a node, each time another one, and has it started again. */
function killOneNode(): void {
  const address = cluster.kill(report.killed.length);
  if (address === null) return;
  report.killed.push(address);
  setTimeout(() => cluster.startStopped(), downMs);
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, pauseMs));
}

function describe(result: Report): string {
  const count = (value: number): string => value.toLocaleString('en');
  const rows: [string, string][] = [
    ['files', result.files.join(' ')],
    ['words', `${count(result.words)}, ${count(result.distinct)} distinct`],
    ['counted', `${result.countSeconds.toFixed(2)} s, ${count(result.addsPerSecond)} adds/s by ${writers} writers`],
    ['killed', result.killed.length === 0 ? 'no node' : `${result.killed.join(', ')}, with SIGKILL; started again`],
    ['adds', `${count(result.resolved)} resolved, ${count(result.repeated)} without effect and repeated`],
    ['compared', `${count(result.exact)} counts exact, ${count(result.different)} DIFFERENT`],
  ];
  return `${rows.map(([name, text]) => `${name.padEnd(10)} ${text}`).join('\n')}\n`;
}
