import { setTimeout as sleep } from 'node:timers/promises';
import type { Context } from '../context.js';
import { startCpuMeter } from '../usage.js';
import type { RunResult } from './jobs.js';

/** Loads from callers in the benchmark's own process, each of which awaits its answer before it asks again. */

const WARM_SECONDS = 5;
/** One caller alone would leave the servers' code cold. */
const WARMING_CALLERS = 16;

export interface Caller {
  /** The servers whose CPU time counts. */
  readonly pids: readonly number[];
  readonly call: () => Promise<unknown>;
}

/** Makes the calls 0 to `count` - 1. */
export async function inTurns(count: number, call: (at: number) => Promise<unknown>, callers = 1000): Promise<void> {
  let next = 0;
  const run = async (): Promise<void> => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: callers }, run));
}

/** Repeats a call until `end` settles. */
export async function longestCallMs(call: Caller['call'], callers: number, end: Promise<unknown>): Promise<number> {
  let [longestMs, isOver] = [0, false];
  const run = async (): Promise<void> => {
    while (!isOver) {
      const beganAtMs = performance.now();
      await call();
      longestMs = Math.max(longestMs, performance.now() - beganAtMs);
    }
  };
  const ended = end.finally(() => {
    isOver = true;
  });
  await Promise.all([ended, ...Array.from({ length: callers }, run)]);
  return longestMs;
}

/** A B A B …, after a warm-up of each. Returns the rounds of each side. */
export async function roundsOf(
  { options }: Context,
  sides: readonly Caller[],
  callers: number,
): Promise<RunResult[][]> {
  for (const side of sides)
    await runRound(side, Math.max(callers, WARMING_CALLERS), options.warmSeconds ?? WARM_SECONDS);
  const results = sides.map((): RunResult[] => []);
  for (let round = 0; round < options.rounds; round++)
    for (const [index, side] of sides.entries()) results[index].push(await runRound(side, callers, options.seconds));
  return results;
}

async function runRound({ pids, call }: Caller, callers: number, seconds: number): Promise<RunResult> {
  const [cpu, beganAtMs] = [startCpuMeter(pids), performance.now()];
  let operations = 0;
  await longestCallMs(() => call().then(() => operations++), callers, sleep(seconds * 1000));
  const measured = { operations, seconds: (performance.now() - beganAtMs) / 1000, ...cpu() };
  return { ...measured, errors: 0, mismatches: 0, latency: undefined };
}
