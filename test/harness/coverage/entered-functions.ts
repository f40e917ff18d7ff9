/**
 * Records which functions are entered, by marks in the compiled code. V8's own coverage would miss much here: tests kill
 * their nodes, threads get no environment, and the server runs from a code cache. A mark goes wherever the code goes.
 */
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { SourceMap, type SourceMapping } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { markFunctions } from './mark-functions.js';

export interface SourceFunction {
  readonly file: string;
  readonly line: number;
  readonly lines: number;
  readonly name: string;
  readonly outer?: number | undefined;
}

/** The module that the marks call. `file` has a byte for each function, which is written at once. */
const recorder = (file: string, count: number): string => `
import { closeSync, openSync, readFileSync, writeSync } from 'node:fs';
const file = ${JSON.stringify(file)};
export const $entered = new Uint8Array(${count});
// A test may have taken the files away from this process. What only it enters is then listed as not entered.
try { $entered.set(readFileSync(file)); } catch {}
export function $enter(number) {
  $entered[number] = 1;
  try {
    const descriptor = openSync(file, 'r+');
    try { writeSync(descriptor, $entered, number, 1, number); } finally { closeSync(descriptor); }
  } catch {}
}
`;

/** Marks the compiled modules of a folder in place, and begins an empty record in the folder `records`. */
export function markFolder(folder: string, records: string): void {
  const all: SourceFunction[] = [];
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((one) => one.endsWith('.js'))) {
    const path = join(folder, name);
    const code = readFileSync(path, 'utf8');
    if (code.includes('$entered')) throw new Error(`${path} is marked already; remove ${folder}, and build again`);
    const map = new SourceMap(JSON.parse(readFileSync(`${path}.map`, 'utf8')));
    const file = join(dirname(path), map.payload.sources[0] as string);
    const lineAt = (offset: number): number => {
      const before = code.slice(0, offset).split('\n');
      return (map.findEntry(before.length - 1, before[before.length - 1].length) as SourceMapping).originalLine + 1;
    };
    const { marked, functions } = markFunctions(code, all.length);
    for (const { name, start, end, outer } of functions)
      all.push({ file, line: lineAt(start), lines: lineAt(end - 1) - lineAt(start) + 1, name, outer });
    const from = JSON.stringify(`./${relative(dirname(path), join(records, 'recorder.mjs'))}`);
    writeFileSync(path, `import{$enter,$entered}from${from};${marked}`);
  }
  const entered = resolve(records, 'entered');
  mkdirSync(records, { recursive: true });
  writeFileSync(join(records, 'functions.json'), JSON.stringify(all));
  writeFileSync(join(records, 'recorder.mjs'), recorder(entered, all.length));
  writeFileSync(entered, new Uint8Array(all.length));
  // Some tests run nodes as another user.
  chmodSync(entered, 0o666);
}

/** The functions that nothing has entered, the longest first, and without those inside them. */
export function unenteredIn(records: string): SourceFunction[] {
  const all: SourceFunction[] = JSON.parse(readFileSync(join(records, 'functions.json'), 'utf8'));
  const entered = readFileSync(join(records, 'entered'));
  if (!entered.includes(1)) throw new Error('no function was entered: the marked code has not run');
  return all
    .filter(({ outer }, number) => entered[number] === 0 && (outer === undefined || entered[outer] === 1))
    .sort((one, other) => other.lines - one.lines);
}
