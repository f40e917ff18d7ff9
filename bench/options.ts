import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type Choices, parseChoices } from './choices.js';
import { CHURN_CHOICES } from './rows/churn-loads.js';
import { COLLECTION_CHOICES } from './rows/collection-loads.js';
import { QUEUE_CHOICES } from './rows/queue-loads.js';
import { REDIS_CHOICES } from './rows/redis-loads.js';
import { SERIAL_CHOICES } from './rows/serial-loads.js';
import { WORKLOAD_CHOICES } from './rows/workload-loads.js';
import { YCSB_CHOICES } from './rows/ycsb-loads.js';

export const PARTS = [
  'workloads',
  'ycsb',
  'overload',
  'serial',
  'collections',
  'queues',
  'churn',
  'speed',
  'processes',
  'durable',
  'cluster',
  'cas',
  'memory',
  'restart',
  'client',
  'sizes',
  'java',
  'redis',
  'http',
  'latency',
  'scan',
  'import',
  'join',
  'watch',
  'background',
  'scale',
  'versus',
] as const;
export type Part = (typeof PARTS)[number];

const OF_ALL: readonly Part[] = PARTS.filter((part) => part !== 'versus');
/** What is left out of `node`: latency beside the work of others or none, and what takes many minutes. */
const NOT_OF_NODE: ReadonlySet<Part> = new Set<Part>([
  'latency',
  'scan',
  'import',
  'join',
  'watch',
  'scale',
  'workloads',
  'ycsb',
  'overload',
  'serial',
  'collections',
  'queues',
  'churn',
]);
/** The parts whose rows can be chosen. */
const OFFERED: { readonly [Name in Part]?: Choices } = {
  workloads: WORKLOAD_CHOICES,
  ycsb: YCSB_CHOICES,
  redis: REDIS_CHOICES,
  serial: SERIAL_CHOICES,
  collections: COLLECTION_CHOICES,
  queues: QUEUE_CHOICES,
  churn: CHURN_CHOICES,
};

export interface Options {
  readonly parts: readonly Part[];
  /** Measured rounds of each side, in alternation. */
  readonly rounds: number;
  /** Length of one round. */
  readonly seconds: number;
  /** The rows that were asked for. */
  readonly choices: Choices;
  /** Load before the first round, if not as long as the part has it. */
  readonly warmSeconds: number | undefined;
  /** Length of each load of `churn`, and of the steady load of `queues`. */
  readonly minutes: number;
  /** The sizes of `scale`, in millions of keys. */
  readonly millions: readonly number[];
  /** The built checkout that `versus` and `workloads` compare this one with. */
  readonly otherCheckout: string | undefined;
  /** Where the results go as JSON. */
  readonly jsonFile: string | undefined;
  /** Where the ratios go as an SVG image. */
  readonly chartFile: string | undefined;
  /** Where servers keep their files; rows that sync need a real disk here. */
  readonly directory: string;
  /** Where V8 profiles of the MemDB servers go. */
  readonly profileDirectory: string | undefined;
}

export const USAGE: string = `npm run bench -- WHAT [options]

  node      one node beside Redis, Valkey and memcached, three beside etcd, consensus, memory, restart, the client, background work
  all       the same, and latency under a set rate, without and with scans, while nodes join, beside watchers; many millions of keys;
            what people use Redis for; YCSB; overload; serial operations beside plain ones; collections; job queues; keys that live for a second; imports
  ${OF_ALL.join(' | ')}
            one part of it
  versus    the main rows of node, beside another checkout of MemDB

  --rounds N       rounds of each side, in alternation (5)
  --seconds S      length of a round (1)
  --loads LIST     only these of workloads (${WORKLOAD_CHOICES.loads}), ycsb (${YCSB_CHOICES.loads}), redis (${REDIS_CHOICES.loads}), serial (${SERIAL_CHOICES.loads}), collections (${COLLECTION_CHOICES.loads}), queues (${QUEUE_CHOICES.loads}) or churn (${CHURN_CHOICES.loads})
  --databases LIST only these of workloads (${WORKLOAD_CHOICES.databases})
  --depths LIST    only these of workloads and collections (${WORKLOAD_CHOICES.depths}), redis (${REDIS_CHOICES.depths}) or serial (${SERIAL_CHOICES.depths}; 64 is one node, the others are three)
  --keys LIST      only these of serial (${SERIAL_CHOICES.keys})
  --warm S         load before the rounds of workloads (40), ycsb (20), collections (5), queues (20) or serial (5 for one node, 20 for three)
  --minutes N      length of each load of churn, and of the steady load of queues (10)
  --millions LIST  the keys of a node in scale (10,50)
  --other DIR      the other checkout of versus or workloads, built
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
      keys: { type: 'string' },
      minutes: { type: 'string', default: '10' },
      warm: { type: 'string' },
      millions: { type: 'string', default: '10,50' },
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
      parts.map((part) => [part, OFFERED[part]]),
    ),
    warmSeconds: values.warm === undefined ? undefined : positive('--warm', values.warm, Number.isFinite),
    minutes: positive('--minutes', values.minutes, Number.isFinite),
    millions: values.millions.split(',').map((text) => positive('--millions', text, Number.isInteger)),
    otherCheckout: otherCheckout(values.other, parts),
    jsonFile: values.json,
    chartFile: values.chart,
    directory: values.directory,
    profileDirectory: values.profile,
  };
}

function partsNamed(names: readonly string[]): readonly Part[] {
  const chosen = names.flatMap((name): readonly Part[] => {
    if (name === 'all') return OF_ALL;
    if (name === 'node') return OF_ALL.filter((part) => !NOT_OF_NODE.has(part));
    const part = PARTS.find((known) => known === name);
    if (part === undefined) throw new Error(`there is no benchmark "${name}"`);
    return [part];
  });
  if (chosen.length === 0) throw new Error('say what to measure');
  return PARTS.filter((part) => chosen.includes(part));
}

function otherCheckout(directory: string | undefined, parts: readonly Part[]): string | undefined {
  if (directory === undefined) {
    if (parts.includes('versus')) throw new Error('versus needs --other DIR, a built checkout of MemDB');
    return undefined;
  }
  if (!parts.includes('versus') && !parts.includes('workloads'))
    throw new Error('only versus and workloads take --other');
  if (!existsSync(join(directory, 'clients/typescript/dist/index.js'))) {
    throw new Error(`${directory} is no built checkout of MemDB: run npm ci there`);
  }
  return resolve(directory);
}

function positive(option: string, text: string, acceptable: (value: number) => boolean): number {
  const value = Number(text);
  if (!acceptable(value) || value <= 0) throw new Error(`${option} needs a positive number, not "${text}"`);
  return value;
}
