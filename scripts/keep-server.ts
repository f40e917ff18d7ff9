/**
 * Runs a `memdb server` command line and saves V8's code cache for it (`bin/kept-program.js`). `bundle.ts` starts
 * it in a process of its own.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';

interface KeptProgram {
  run(file: string): object;
  keep(program: object): void;
}

const { run, keep } = createRequire(import.meta.url)('../../bin/kept-program.js') as KeptProgram;
const program = run(join(import.meta.dirname, '../program/platform/server.cjs'));
process.once('exit', () => keep(program));
