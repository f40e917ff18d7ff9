import type { Context } from '../context.js';
import type { GeneratorHandle } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import type { Operation } from '../generators/request-pool.js';

/** A server under load: the generator that is connected to it, and the processes whose CPU is counted. */
export interface Side {
  readonly generator: GeneratorHandle;
  readonly pids: readonly number[];
}

/**
 * For so long each side is loaded before the first round: the engine has compiled what is hot, compaction runs as it does
 * from then on, and files and memory are used again.
 */
export const WARM_SECONDS = 3;
/** The keys of a row that says nothing else. */
export const KEYS = 100_000;
/** The seed of the random requests, the same for every side. */
export const SEED = 0x6d656d64;

/** Encodes the same random requests for both sides. */
export async function prepare(sides: readonly Side[], operation: Operation, keyCount: number): Promise<void> {
  for (const side of sides) await side.generator.ask({ kind: 'prepare', operation, keyCount, seed: SEED });
}

/** Stores key numbers `first` to `first + count` on all sides. */
export async function fill(sides: readonly Side[], first: number, count: number, depth = 64): Promise<void> {
  for (const side of sides) await side.generator.ask({ kind: 'fill', first, count, depth });
}

/** Keeps `depth` of the prepared requests in flight on each connection. */
export function closedLoop({ generator, pids }: Side, depth: number, seconds: number): Promise<RunResult> {
  return generator.measure({ kind: 'closed', depth, seconds, serverPids: pids });
}

/** A B C C B A A …, so that no side always follows the same one. Returns the rounds of each side. */
export async function inAlternation<One, Result>(
  rounds: number,
  sides: readonly One[],
  run: (side: One, at: number) => Promise<Result>,
): Promise<Result[][]> {
  const results = sides.map((): Result[] => []);
  const order = [...sides.keys()];
  for (let round = 0; round < rounds; round++, order.reverse())
    for (const at of order) results[at].push(await run(sides[at], at));
  return results;
}

/** Runs that have followed each other, as one. It has no latency. */
export function joined(runs: readonly RunResult[]): RunResult {
  const sum = (field: Exclude<keyof RunResult, 'latency' | 'latenciesMs'>): number =>
    runs.reduce((total, run) => total + run[field], 0);
  return {
    operations: sum('operations'),
    seconds: sum('seconds'),
    errors: sum('errors'),
    mismatches: sum('mismatches'),
    serverCpuNs: sum('serverCpuNs'),
    busiestCpuNs: sum('busiestCpuNs'),
    generatorCpuNs: sum('generatorCpuNs'),
    latency: undefined,
  };
}

/**
 * Loads each side for its `seconds`. The sides take turns of a second and end together, so that none has rested for
 * much longer than the others when the rounds begin.
 */
export async function warmInTurns(sides: readonly Side[], depth: number, seconds: readonly number[]): Promise<void> {
  for (let left = Math.ceil(Math.max(...seconds)) - 1; left >= 0; left--)
    for (const [at, side] of sides.entries())
      if (seconds[at] > left) await closedLoop(side, depth, Math.min(1, seconds[at] - left));
}

/** Rounds in alternation, after a warm-up of each side. */
export async function alternate(
  { options }: Context,
  sides: readonly Side[],
  depth: number,
  warmSeconds: number = options.warmSeconds ?? WARM_SECONDS,
): Promise<RunResult[][]> {
  await warmInTurns(
    sides,
    depth,
    sides.map(() => warmSeconds),
  );
  return await inAlternation(options.rounds, sides, (side) => closedLoop(side, depth, options.seconds));
}

/** The rounds of one side. */
export async function inRounds<Result>(
  { options }: Context,
  run: (seconds: number) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  while (results.length < options.rounds) results.push(await run(options.seconds));
  return results;
}
