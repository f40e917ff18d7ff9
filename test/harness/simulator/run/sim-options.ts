import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { PROFILES } from './profiles.js';
import { askedBy } from './run-names.js';
import { SCENARIOS } from './scenarios.js';
import { MEMBERSHIPS } from './topologies.js';

export const WORKLOADS: readonly string[] = [...Object.keys(PROFILES), ...SCENARIOS.keys()];

export const USAGE: string = `npm run sim -- [options]
  --seed N         run this seed alone (with --seeds: begin there)
  --seeds K        run K seeds; default 200, fresh ones unless --seed says where to begin
  --minutes M      virtual minutes of load in each run; default 0.1
  --workload NAME  ${WORKLOADS.join(', ')}; default: drawn from the seed
                   A load draws its topology and its formats, unless suffixes name them, as in redis-moves-upgrade9:
                   -${MEMBERSHIPS.join(', -')}; -zones; -formatN stays in format N, -upgradeN begins in it;
                   -inside runs it in applications, -outside on the bare cluster
  --encryption E   on or off: whether nodes encrypt, and change keys; default: in a quarter of the seeds above 1000
  --trace          with --seed: print all that happens
  --processes P    default: one for each core`;

export interface SimOptions {
  readonly seed: number | undefined;
  readonly seeds: number;
  readonly minutes: number | undefined;
  readonly workload: string | undefined;
  readonly encryption: boolean | undefined;
  readonly trace: boolean;
  readonly processes: number;
}

const SEEDS = 200;
/** Seeds are whole numbers below this. */
export const SEED_MAX: number = 2 ** 31;

/** Parses the command line. Throws an Error with a message for the user if it is invalid. */
export function simOptionsOf(args: readonly string[]): SimOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: { type: 'string' },
      seeds: { type: 'string' },
      minutes: { type: 'string' },
      workload: { type: 'string' },
      encryption: { type: 'string' },
      trace: { type: 'boolean' },
      processes: { type: 'string' },
    },
  });
  const { workload, encryption } = values;
  if (![undefined, 'on', 'off'].includes(encryption)) throw new Error(`--encryption is on or off, not ${encryption}`);
  if (workload !== undefined && !SCENARIOS.has(workload) && askedBy(workload) === undefined) {
    throw new Error(`there is no workload ${workload}; there are ${WORKLOADS.join(', ')}`);
  }
  const seed = values.seed === undefined ? undefined : whole('--seed', values.seed, 0);
  const minutes = values.minutes === undefined ? undefined : Number(values.minutes);
  if (minutes !== undefined && !(minutes > 0)) throw new Error(`--minutes must be above 0, not ${values.minutes}`);
  return {
    seed,
    seeds: values.seeds === undefined ? (seed === undefined ? SEEDS : 1) : whole('--seeds', values.seeds, 1),
    minutes,
    workload,
    encryption: encryption === undefined ? undefined : encryption === 'on',
    trace: values.trace === true,
    processes: values.processes === undefined ? availableParallelism() : whole('--processes', values.processes, 1),
  };
}

function whole(name: string, text: string, least: number): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < least || value >= SEED_MAX) {
    throw new Error(`${name} must be a whole number from ${least}, not ${text}`);
  }
  return value;
}
