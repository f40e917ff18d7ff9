import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type Context, type Part, partOfLoads } from '../context.js';

const PROGRAM = fileURLToPath(new URL('../micro/counts.js', import.meta.url));

/** Each load has a heap of its own. */
function countsOf(load: string): (context: Context) => Promise<void> {
  return async ({ notes, options }) => {
    const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, load, `${options.keys ?? 10_000_000}`]);
    notes.push(...stdout.trimEnd().split('\n'));
  };
}

export const counts: Part = {
  ...partOfLoads(
    'bytes that a command of an atomic database logs and allocates, in one process',
    Object.fromEntries(['strings', 'long-values', 'collections'].map((load) => [load, countsOf(load)])),
  ),
  takesOther: false,
};
