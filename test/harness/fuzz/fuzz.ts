import { SimRandom } from '../simulator/world/sim-random.js';
import { Coverage } from './coverage.js';
import { mutated } from './mutate.js';

/** Code under fuzzing that parses untrusted bytes. */
export interface FuzzTarget {
  readonly name: string;
  /** Valid inputs to begin with. */
  readonly corpus: () => Uint8Array[] | Promise<Uint8Array[]>;
  /** Default: changes of bytes. */
  readonly mutate?: typeof mutated;
  /** Throws if the input exposes a bug. Rejecting the input is not one. */
  readonly run: (input: Uint8Array, random: SimRandom) => void | Promise<void>;
}

export interface FuzzOptions {
  readonly seed: number;
  readonly runs: number;
  /** Stops the run early when it returns true. */
  readonly until?: () => boolean;
}

export interface FuzzReport {
  readonly runs: number;
  readonly blocks: number;
  readonly corpus: number;
  readonly failure: { readonly run: number; readonly input: Uint8Array; readonly error: unknown } | undefined;
}

/** The most inputs that are kept for reaching new code. */
const CORPUS_MAX = 4096;

/** Coverage-guided fuzzing: mutates inputs and keeps those that reach new code. Stops at the first failure. */
export async function fuzz(target: FuzzTarget, options: FuzzOptions): Promise<FuzzReport> {
  const random = new SimRandom(options.seed);
  const corpus = await target.corpus();
  const coverage = new Coverage();
  let runs = 0;
  let failure: FuzzReport['failure'];
  while (runs < options.runs && failure === undefined && options.until?.() !== true) {
    // Runs the valid inputs unchanged first. After that, half of the picks are recent additions to the corpus.
    const chosen = runs < corpus.length ? corpus[runs] : pick(random, corpus);
    const input =
      runs < corpus.length
        ? (chosen ?? new Uint8Array(0))
        : (target.mutate ?? mutated)(random, chosen ?? new Uint8Array(0), random.pick(corpus));
    try {
      await target.run(input.slice(), random);
    } catch (error) {
      failure = { run: runs, input, error };
    }
    runs++;
    if (coverage.countNewBlocks() > 0 && corpus.length < CORPUS_MAX && runs > corpus.length) corpus.push(input);
  }
  const { blocks } = coverage;
  coverage.close();
  return { runs, blocks, corpus: corpus.length, failure };
}

function pick(random: SimRandom, corpus: readonly Uint8Array[]): Uint8Array | undefined {
  const latest = random.chance(0.5) ? Math.max(0, corpus.length - 32) : 0;
  return corpus[latest + random.below(corpus.length - latest)];
}
