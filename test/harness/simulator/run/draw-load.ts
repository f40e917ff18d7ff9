import type { SimRandom } from '../world/sim-random.js';
import { PROFILES } from './profiles.js';
import { SCENARIOS } from './scenarios.js';

/** A scenario varies less from seed to seed than a load does. */
const [LOAD_WEIGHT, SCENARIO_WEIGHT] = [2, 1];

/** The loads and scenarios that try the newest code, or the most of it. */
const HIGHER_WEIGHTS: Readonly<Record<string, number>> = {
  default: 6,
  serial: 4,
  redis: 4,
  'redis-gathering': 4,
  counters: 6,
  'ending-counters': 8,
  limiters: 6,
  lenders: 4,
  moves: 6,
  ordered: 10,
  watch: 4,
  backup: 6,
  atomic: 6,
  locks: 8,
  transactions: 6,
  checkouts: 6,
  spaces: 10,
  'space-recovery': 3,
  changes: 6,
  tables: 6,
  jobs: 6,
  'atomic-reads': 6,
  'atomic-limits': 4,
  'tiny-databases': 6,
  'large-rounds': 4,
  'shared-connections': 4,
  'slow-holders': 4,
  promotions: 8,
  copies: 4,
  'half-failures': 3,
  'smallest-settings': 3,
};

function weighted(names: Iterable<string>, weight: number): string[] {
  return [...names].flatMap((name) => Array<string>(HIGHER_WEIGHTS[name] ?? weight).fill(name));
}

const LOADS: readonly string[] = weighted(Object.keys(PROFILES), LOAD_WEIGHT);
const LOADS_AND_SCENARIOS: readonly string[] = [...LOADS, ...weighted(SCENARIOS.keys(), SCENARIO_WEIGHT)];

/** Draws the load of a run that names none. Every load can be drawn, so a new one needs no line here. */
export function drawLoad(random: SimRandom, mayBeScenario: boolean): string {
  return random.pick(mayBeScenario ? LOADS_AND_SCENARIOS : LOADS);
}
