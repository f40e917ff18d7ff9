import type { Choices } from '../choices.js';
import { type Command, KEY, type Load, OK, read, value, write } from '../generators/load.js';

export const YCSB_RECORDS = 20_000;
const RECORD = value(1000);
const READ = read(['GET', KEY], RECORD);
export const YCSB_UPDATE: Command = write(['SET', KEY, RECORD], OK);

function mix(reads: number, others: number, ...commands: Command[]): Load {
  const actions = [
    { weight: reads, commands: [READ] },
    { weight: others, commands },
  ];
  return { keys: { order: 'zipfian', count: YCSB_RECORDS }, actions };
}

/** Core workloads of the Yahoo! Cloud Serving Benchmark (Cooper et al., 2010). A record is one value. */
export const YCSB_LOADS: Readonly<Record<string, Load>> = {
  a: mix(1, 1, YCSB_UPDATE),
  b: mix(19, 1, YCSB_UPDATE),
  f: mix(1, 1, READ, YCSB_UPDATE),
};

export const YCSB_CHOICES: Choices = { loads: Object.keys(YCSB_LOADS) };
