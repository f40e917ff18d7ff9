import { spawnSync } from 'node:child_process';
import type { Hunt } from './hunt-mutant.js';

const AVA = 'node_modules/ava/entrypoints/cli.js';
const PLANT = new URL('./plant-in-test.js', import.meta.url);

/** Runs a test file with a mutant. It has caught the mutant if one of its tests fails then, and passes without. */
export function huntByTest(name: string, test: string): Hunt {
  const file = `dist/${test.replace(/\.ts$/, '.js')}`;
  const run = (...options: string[]) =>
    spawnSync(process.execPath, [AVA, file, '--tap', ...options], {
      encoding: 'utf8',
      env: { ...process.env, MEMDB_MUTANT: name },
    });
  const broken = /^not ok \d+ - (.*)/m.exec(
    run('--fail-fast', '--serial', `--node-arguments=--import=${PLANT}`).stdout,
  )?.[1];
  if (broken === undefined) return { caught: undefined, unsound: [] };
  return run(`--match=${broken}`).status === 0
    ? { caught: { broken }, unsound: [] }
    : { caught: undefined, unsound: [`npm test -- ${test}`] };
}
