import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parseChoices } from './choices.js';
import type { Options, Part } from './context.js';
import { alarms } from './rows/alarms.js';
import { atomic } from './rows/atomic.js';
import { backups } from './rows/backup.js';
import { calls } from './rows/calls.js';
import { cas } from './rows/cas.js';
import { changes } from './rows/changes.js';
import { client } from './rows/client.js';
import { coordination } from './rows/coordination.js';
import { counts } from './rows/counts.js';
import { faults } from './rows/faults.js';
import { imports } from './rows/import.js';
import { jobs } from './rows/jobs.js';
import { machines } from './rows/machines.js';
import { neighbours } from './rows/neighbours.js';
import { redis, speed } from './rows/one-node.js';
import { overload } from './rows/overload.js';
import { promotion } from './rows/promotion.js';
import { queues } from './rows/queues.js';
import { ranges } from './rows/ranges.js';
import { scale } from './rows/scale.js';
import { sizing } from './rows/sizing.js';
import { spaces } from './rows/spaces.js';
import { tables } from './rows/tables.js';
import { workloads } from './rows/workloads.js';
import { zones } from './rows/zones.js';

export const PARTS: Readonly<Record<string, Part>> = {
  calls,
  ranges,
  spaces,
  tables,
  jobs,
  changes,
  neighbours,
  workloads,
  scale,
  overload,
  faults,
  alarms,
  zones,
  promotion,
  queues,
  atomic,
  counts,
  cas,
  coordination,
  speed,
  redis,
  client,
  import: imports,
  backup: backups,
  sizing,
  machines,
};
const NAMES = Object.keys(PARTS);
const WITH_OTHER = NAMES.filter((name) => PARTS[name].takesOther);

function usageOf(name: string): string {
  const { about, choices = {} } = PARTS[name];
  const lists = Object.entries(choices).map(([option, names]) => `\n${' '.repeat(18)}--${option} ${names}`);
  return `  ${name.padEnd(14)}${about}${lists.join('')}`;
}

export const USAGE: string = `npm run bench -- PART... [options]

${NAMES.map(usageOf).join('\n')}
  all           every part

  --rounds N       rounds of each side (5)
  --seconds S      length of a round (1)
  --warm S         load before the rounds (workloads 40; cas 30; queues and atomic 20; calls 15; coordination and spaces 10; ranges 5; one node 3; scale until each process has had its calls), and the outage of machines (30)
  --minutes N      length of the steady load of queues, and of each load of alarms (10)
  --keys N         keys of the large load of atomic and of counts (10000000), of backup (5000000), and of import, promotion, ranges, sizing, changes, a large table, and scale, spaces and jobs at rest (1000000)
  --memory MIB     memory of a machine in sizing and machines (4096)
  --other DIR      also beside another MemDB, built or installed: ${WITH_OTHER.join(', ')}
  --json FILE      the results, for programs
  --chart FILE     the rates beside those of the peers, as an SVG image
  --directory DIR  where servers keep their files (${tmpdir()}); must be a disk for the rows that sync
  --profile DIR    leave V8 CPU profiles of the MemDB servers there (the figures are then lower)
`;

/** @throws Error with a sentence for the user when the arguments make no sense. */
export function parseOptions(args: readonly string[]): Options {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      rounds: { type: 'string', default: '5' },
      seconds: { type: 'string', default: '1' },
      loads: { type: 'string' },
      databases: { type: 'string' },
      depths: { type: 'string' },
      cores: { type: 'string' },
      nodes: { type: 'string' },
      peers: { type: 'string' },
      keys: { type: 'string' },
      minutes: { type: 'string', default: '10' },
      memory: { type: 'string', default: '4096' },
      warm: { type: 'string' },
      other: { type: 'string' },
      json: { type: 'string' },
      chart: { type: 'string' },
      directory: { type: 'string', default: tmpdir() },
      profile: { type: 'string' },
    },
  });
  const parts = partsNamed(positionals);
  return {
    parts,
    rounds: positive('--rounds', values.rounds, Number.isInteger),
    seconds: positive('--seconds', values.seconds, Number.isFinite),
    choices: parseChoices(
      values,
      parts.map((part) => [part, PARTS[part].choices]),
    ),
    warmSeconds: values.warm === undefined ? undefined : positive('--warm', values.warm, Number.isFinite),
    minutes: positive('--minutes', values.minutes, Number.isFinite),
    keys: values.keys === undefined ? undefined : positive('--keys', values.keys, Number.isInteger),
    memoryBytes: positive('--memory', values.memory, Number.isInteger) * 2 ** 20,
    otherCheckout: otherCheckout(values.other, parts),
    jsonFile: values.json,
    chartFile: values.chart,
    directory: values.directory,
    profileDirectory: values.profile,
  };
}

function partsNamed(names: readonly string[]): readonly string[] {
  if (names.length === 0) throw new Error('say what to measure');
  const unknown = names.find((name) => name !== 'all' && !NAMES.includes(name));
  if (unknown !== undefined) throw new Error(`there is no benchmark "${unknown}"`);
  return names.includes('all') ? NAMES : names;
}

function otherCheckout(directory: string | undefined, parts: readonly string[]): string | undefined {
  if (directory === undefined) return undefined;
  if (!parts.some((part) => WITH_OTHER.includes(part))) throw new Error(`only ${WITH_OTHER.join(', ')} take --other`);
  if (!existsSync(join(directory, 'dist/program/main.js')))
    throw new Error(`${directory} is no built MemDB: run npm ci there`);
  return resolve(directory);
}

function positive(option: string, text: string, acceptable: (value: number) => boolean): number {
  const value = Number(text);
  if (!acceptable(value) || value <= 0) throw new Error(`${option} needs a positive number, not "${text}"`);
  return value;
}
