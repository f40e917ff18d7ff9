/**
 * The process that makes transfers or takes turns at a lock, `coordination-process.js LIBRARY LOAD`. The callers of
 * transfers share a client, and each contender has its own. It speaks the generator's jobs. Its one latency is the longest
 * time in which no caller finished.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { startCpuMeter } from '../usage.js';
import { type Coordinator, openCoordinator } from './coordination-libraries.js';
import type { Job, RunResult } from './jobs.js';
import { keyText } from './key-space.js';
import { serveJobs } from './serve-jobs.js';
import { countUnfinished } from './unfinished.js';

const BALANCE = 1000;
const LEAD_MS = 100;
const PAUSE_AFTER_ERROR_MS = 10;
/** After a kill, an election of the package etcd3 can wait for ever. */
const LAST_CALL_MS = 30_000;

const [library, load] = process.argv.slice(2);
const clients: Coordinator[] = [];
let accounts: string[] = [];
let holders = 0;
const totals = { operations: 0, errors: 0, mismatches: 0, longestPauseMs: 0 };
let finishedMs = 0;
let running = false;

async function transfer(): Promise<void> {
  const from = Math.floor(Math.random() * accounts.length);
  const to = (from + 1 + Math.floor(Math.random() * (accounts.length - 1))) % accounts.length;
  await clients[0].transfer(accounts[from], accounts[to]);
}

async function takeTurn(contender: number): Promise<void> {
  const release = await clients[contender].lock();
  if (++holders > 1) totals.mismatches++;
  await new Promise(setImmediate);
  holders--;
  await release();
}

async function caller(number: number): Promise<void> {
  while (running) {
    try {
      await (load === 'transfers' ? transfer() : takeTurn(number));
      totals.operations++;
      notePause();
    } catch (error) {
      totals.errors++;
      console.error(String(error));
      await sleep(PAUSE_AFTER_ERROR_MS);
    }
  }
}

function notePause(): void {
  const nowMs = performance.now();
  totals.longestPauseMs = Math.max(totals.longestPauseMs, nowMs - finishedMs);
  finishedMs = nowMs;
}

/** After a kill, the package etcd3 refuses calls for 5 s at a time. */
async function balanceOf(account: string, attempts = 50): Promise<number> {
  try {
    return await clients[0].balanceOf(account);
  } catch (error) {
    if (attempts === 1) throw error;
    await sleep(500);
    return balanceOf(account, attempts - 1);
  }
}

async function measure({ depth, seconds, serverPids }: Job & { kind: 'closed' }): Promise<RunResult> {
  running = true;
  const callers = Array.from({ length: depth }, (_, number) => caller(number));
  await sleep(LEAD_MS);
  const cpu = startCpuMeter(serverPids);
  const beganMs = performance.now();
  finishedMs = beganMs;
  Object.assign(totals, { operations: 0, errors: 0, mismatches: 0, longestPauseMs: 0 });
  await sleep(seconds * 1000);
  const { operations } = totals;
  const result = { operations, seconds: (performance.now() - beganMs) / 1000, ...cpu(), latency: undefined };
  running = false;
  notePause();
  const unanswered = await countUnfinished(callers, sleep(LAST_CALL_MS, undefined, { ref: false }));
  totals.errors += unanswered;
  const balances = await Promise.all(accounts.map((account) => balanceOf(account)));
  if (balances.reduce((sum, balance) => sum + balance, 0) !== BALANCE * accounts.length) totals.mismatches++;
  return { ...result, errors: totals.errors, mismatches: totals.mismatches, latenciesMs: [totals.longestPauseMs] };
}

async function run(job: Job): Promise<RunResult | undefined> {
  if (job.kind === 'closed') return await measure(job);
  if (job.kind === 'connect')
    while (clients.length < job.connections)
      clients.push(await openCoordinator(library, process.env.MEMDB_BENCH_URL ?? ''));
  else if (job.kind === 'fill') {
    accounts = Array.from({ length: job.count }, (_, index) => keyText(index));
    await Promise.all(accounts.map((account) => clients[0].store(account, BALANCE)));
  } else throw new Error(`this generator does not ${job.kind}`);
  return undefined;
}

// The package etcd3 leaves some failures of its leases unhandled when a member dies.
if (library === 'etcd3') process.on('unhandledRejection', (error) => console.error(String(error)));
serveJobs(run);
