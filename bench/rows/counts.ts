import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Context, type Part, partOfLoads } from '../context.js';
import { countRoundTrips, countSyncs } from './waits.js';

const PROGRAM = join(import.meta.dirname, '../micro/counts.js');

/** Each load has a heap of its own. */
function countsOf(load: string): (context: Context) => Promise<void> {
  return async ({ notes, options }) => {
    const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, load, `${options.keys ?? 10_000_000}`]);
    notes.push(...stdout.trimEnd().split('\n'));
  };
}

export const counts: Part = {
  ...partOfLoads(
    'bytes that a command of an atomic database logs and allocates, and the round trips and syncs that it waits for',
    {
      ...Object.fromEntries(['strings', 'long-values', 'collections'].map((load) => [load, countsOf(load)])),
      'round-trips': countRoundTrips,
      syncs: countSyncs,
    },
  ),
  takesOther: false,
};
