/** The process whose callers make one kind of call through a client library. Each awaits its answer before it calls again. */
import { setImmediate as nextCallback, setTimeout as sleep } from 'node:timers/promises';
import { startCpuMeter } from '../usage.js';
import { CLIENT_CALLS } from './client-calls.js';
import { openLibrary } from './client-libraries.js';
import { Histogram } from './histogram.js';
import type { CallsSetup, Job, RunResult } from './jobs.js';
import { keyText } from './key-space.js';
import { serveJobs } from './serve-jobs.js';

const KEYS = 6000;
const FILLERS = 250;
/** Only so many callers read the clock, which would otherwise cost as much as a call. */
const TIMED_CALLERS = 4;

const setup: CallsSetup = JSON.parse(process.env.MEMDB_BENCH_SETUP ?? '');
const { callers, clients, isApart } = setup;
const keys = Array.from({ length: KEYS }, (_, at) => keyText(setup.firstKey + at));
const calls = await Promise.all(
  Array.from({ length: clients }, async () =>
    CLIENT_CALLS[setup.call](await openLibrary(setup.library, setup.url, setup.checkout), keys),
  ),
);
let isFilled = false;

/** Each caller has keys of its own, so that no `cas` fails. */
function callsOfKey(key: number): (typeof calls)[number] {
  return calls[(key % callers) % clients];
}

async function fill(): Promise<void> {
  const filler = async (_: unknown, first: number): Promise<void> => {
    for (let key = first; key < KEYS; key += FILLERS) await callsOfKey(key).store(key);
  };
  await Promise.all(Array.from({ length: FILLERS }, filler));
  isFilled = true;
}

serveJobs(async (job: Job): Promise<RunResult> => {
  if (job.kind !== 'closed') throw new Error(`this generator does not ${job.kind}`);
  if (!isFilled) await fill();
  const latency = new Histogram();
  const keysOfCaller = Math.floor(KEYS / callers);
  let [isOn, operations] = [true, 0];
  const caller = async (_: unknown, first: number): Promise<void> => {
    const { call } = callsOfKey(first);
    for (; isOn; operations++) {
      if (isApart) await nextCallback();
      const startMs = first < TIMED_CALLERS ? performance.now() : 0;
      await call(first + callers * Math.floor(Math.random() * keysOfCaller));
      if (first < TIMED_CALLERS) latency.record(performance.now() - startMs);
    }
  };
  const [cpu, startMs] = [startCpuMeter(job.serverPids), performance.now()];
  const running = Promise.all(Array.from({ length: callers }, caller));
  await Promise.race([running, sleep(1000 * job.seconds)]);
  isOn = false;
  await running;
  const seconds = (performance.now() - startMs) / 1000;
  return { operations, seconds, errors: 0, mismatches: 0, latency: latency.percentiles(), ...cpu() };
});
