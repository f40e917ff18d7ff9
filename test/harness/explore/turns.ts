import { MUTANTS } from '../mutants/mutants.js';
import { WORKLOADS } from '../simulator/run/sim-options.js';
import type { SimRandom } from '../simulator/world/sim-random.js';

/** One command of an exploration. It exits with 0 if it found nothing. */
export interface ExploreCommand {
  readonly kind: string;
  /** A script of `dist/test/`, and its arguments. */
  readonly words: readonly string[];
  readonly testSeed?: number;
}

const SEED_MAX = 2 ** 30;
const MUTANTS_PER_ROUND = 6;
const LOADS_PER_ROUND = 3;
const ROUNDS_PER_EXTENDED = 4;
/** The folders with tests that draw their inputs from `TEST_SEED`, besides the fuzzers. */
const SEEDED = ['protocol', 'ring', 'storage', 'cluster', 'keys', 'counters', 'replicas', 'client', 'manager', 'redis'];

/** Cycles endlessly through all random checks. Loads and mutants go round robin from a random start. */
export function* exploreCommands(random: SimRandom): Generator<ExploreCommand> {
  const seed = (): number => 1 + random.below(SEED_MAX);
  let load = random.below(WORKLOADS.length);
  let mutant = random.below(MUTANTS.length);
  let subject = random.below(SEEDED.length);
  for (let round = 1; ; round++) {
    yield { kind: 'simulator', words: ['simulator/run/main.js', '--seed', `${seed()}`, '--seeds', '40'] };
    for (let count = 0; count < LOADS_PER_ROUND; count++) {
      const name = WORKLOADS[load++ % WORKLOADS.length];
      yield {
        kind: 'simulator',
        words: ['simulator/run/main.js', '--seed', `${seed()}`, '--seeds', '6', '--workload', name],
      };
    }
    const names = Array.from({ length: MUTANTS_PER_ROUND }, () => MUTANTS[mutant++ % MUTANTS.length].name);
    yield { kind: 'mutants', words: ['mutants/main.js', ...names] };
    yield { kind: 'fuzzers', words: ['fuzz/main.js', '--seed', `${seed()}`, '--minutes', '0.1'] };
    yield {
      kind: 'property tests',
      words: ['runner/main.js', `test/${SEEDED[subject++ % SEEDED.length]}`],
      testSeed: seed(),
    };
    if (round % ROUNDS_PER_EXTENDED === 0) {
      yield { kind: 'extended tests', words: ['runner/main.js', '--extended'], testSeed: seed() };
    }
  }
}
