import type { Context } from '../context.js';
import type { GeneratorHandle } from '../generators/generator-handle.js';
import type { Job, RunResult } from '../generators/jobs.js';
import type { Operation } from '../generators/request-pool.js';
import type { Rounds } from './row.js';

/** A server under load: the generator that is connected to it, and the processes whose CPU is counted. */
export interface Side {
  readonly generator: GeneratorHandle;
  readonly pids: readonly number[];
}

type Measured = Job & { readonly kind: 'closed' | 'open' };

/**
 * For so long each side is loaded before the first round: the engine has compiled what is hot, compaction runs as it does
 * from then on, and files and memory are used again.
 */
const WARM_SECONDS = 3;
/** The seed of the random requests, the same for every side. */
export const SEED = 0x6d656d64;

/** Encodes the same random requests for both sides. */
export async function prepare(sides: readonly Side[], operation: Operation, keyCount: number): Promise<void> {
  for (const side of sides) await side.generator.ask({ kind: 'prepare', operation, keyCount, seed: SEED });
}

/** A B A B …, after both were warmed up. Depths may differ where concurrency is what is compared. */
export async function closedRounds(
  context: Context,
  memdb: Side,
  peer: Side,
  depth: number,
  peerDepth: number = depth,
  warmSeconds: number = WARM_SECONDS,
): Promise<Rounds> {
  const job = (side: Side, seconds: number): Measured => {
    return { kind: 'closed', depth: side === memdb ? depth : peerDepth, seconds, serverPids: side.pids };
  };
  const [ours, theirs] = await alternate(context, [memdb, peer], job, warmSeconds);
  return { memdb: ours, peer: theirs };
}

/** A B C A B C …: the rounds of each side. */
export async function closedRoundsOfAll(
  context: Context,
  sides: readonly Side[],
  depth: number,
): Promise<RunResult[][]> {
  return await alternate(context, sides, (side, seconds) => ({
    kind: 'closed',
    depth,
    seconds,
    serverPids: side.pids,
  }));
}

/** Two sides under a set rate; latency counts from the intended start. */
export async function openRounds(context: Context, memdb: Side, peer: Side, rate: number): Promise<Rounds> {
  const [ours, theirs] = await alternate(context, [memdb, peer], (side, seconds) => {
    return { kind: 'open', rate, seconds, serverPids: side.pids };
  });
  return { memdb: ours, peer: theirs };
}

async function alternate(
  context: Context,
  sides: readonly Side[],
  job: (side: Side, seconds: number) => Measured,
  warmSeconds: number = WARM_SECONDS,
): Promise<RunResult[][]> {
  const { rounds, seconds } = context.options;
  for (const side of sides) await side.generator.measure(job(side, warmSeconds));
  const results = sides.map((): RunResult[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [index, side] of sides.entries()) results[index].push(await side.generator.measure(job(side, seconds)));
  }
  return results;
}
