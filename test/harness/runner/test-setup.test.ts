import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { repository, temporaryDirectory } from '../../system/e2e/memdb-process.js';
import { exploreCommands } from '../explore/turns.js';
import { MUTANTS } from '../mutants/mutants.js';
import { WORKLOADS } from '../simulator/run/sim-options.js';
import { SimRandom } from '../simulator/world/sim-random.js';
import { SEED } from '../support/seed.js';

/** May use unseeded randomness: exploring commands, the search for free ports, and files that only mention it. */
const MAY_DRAW = /\/(explore\/main|simulator\/run\/main|free-ports|(ambient-uses|test-setup)\.test)\.ts$/;

function testFilesWith(pattern: RegExp): string[] {
  const folder = join(repository, 'test');
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
  return names.filter((name) => pattern.test(readFileSync(join(folder, name), 'utf8')));
}

test('tests take their random choices from the fixed seed', (t) => {
  t.is(fc.readConfigureGlobal().seed, SEED);
  t.deepEqual(
    testFilesWith(/Math\.random|randomInt\(/).filter((name) => !MAY_DRAW.test(name)),
    [],
  );
});

test('a random array grows to the length that its property names', async (t) => {
  const arrays = await fc.sample(fc.array(fc.nat(), { maxLength: 300 }), { numRuns: 50 });
  t.true(arrays.some(({ length }) => length > 200));
});

test('no test skips itself silently: every skip is logged where CI can see it', (t) => {
  t.deepEqual(testFilesWith(/t\.pass\(.skip|test(\.serial)?\.skip\b/), []);
});

test('CI fails if a test is skipped that is not on the list of allowed skips', (t) => {
  const directory = temporaryDirectory(t);
  const check = (output: string, list: string): number | null => {
    writeFileSync(join(directory, 'output'), output);
    writeFileSync(join(directory, 'list'), list);
    return spawnSync(join(repository, '.ci/check-skips'), ['output', 'list'], { cwd: directory }).status;
  };
  t.is(check('passed\n', '# nothing\n'), 0);
  t.is(check('  skipped: no java\n', '# nothing\n\n'), 1);
  t.is(check('  skipped: no java\n', '# why\nno java\n'), 0);
  t.is(check('  skipped: no java\n  skipped: not root\n', 'no java\n'), 1);
});

test('the build removes the compiled copy of a deleted test', (t) => {
  const directory = temporaryDirectory(t);
  const compiled = ['kept.test.js', 'kept.test.d.ts', 'gone.test.js', 'gone.test.js.map', 'gone.test.d.ts'];
  for (const path of [
    join('test', 'storage', 'kept.test.ts'),
    ...compiled.map((name) => `dist/test/storage/${name}`),
  ]) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), '');
  }
  t.is(spawnSync(process.execPath, [join(repository, 'dist/scripts/prune.js')], { cwd: directory }).status, 0);
  t.deepEqual(readdirSync(join(directory, 'dist/test/storage')).sort(), ['kept.test.d.ts', 'kept.test.js']);
});

test('the random exploration job eventually runs every mutant and every simulator workload', (t) => {
  const left = new Set([...MUTANTS.map(({ name }) => name), ...WORKLOADS, 'fuzz/main.js', 'runner/main.js']);
  const turns = exploreCommands(new SimRandom(SEED));
  for (let count = 0; count < 2 * MUTANTS.length; count++)
    for (const word of turns.next().value.words) left.delete(word);
  t.deepEqual([...left], []);
});
