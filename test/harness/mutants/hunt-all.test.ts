import test from 'ava';
import { huntAll } from './hunt-all.js';
import type { Hunt } from './hunt-mutant.js';

const CAUGHT: Hunt = { caught: { seed: 1, broken: 'a write is lost' }, unsound: [] };

async function endAfter(second: () => Promise<Hunt>): Promise<string> {
  const lines: string[] = [];
  const hunt = async (name: string) => (name === 'first' ? CAUGHT : await second());
  const code = await huntAll([{ name: 'first' }, { name: 'second' }], hunt, (line) => lines.push(line));
  return `${code}: ${lines.at(-1)}`;
}

test('a hunt fails if a mutant survives, cannot be hunted, or meets a seed that fails without it', async (t) => {
  t.is(await endAfter(async () => CAUGHT), '0: 2 of 2 mutants were caught');
  t.is(await endAfter(async () => ({ caught: undefined, unsound: [] })), '1: 1 of 2 mutants were caught');
  t.is(await endAfter(() => Promise.reject(new Error('it does not fit'))), '1: 1 of 2 mutants were caught');
  t.is(await endAfter(async () => ({ ...CAUGHT, unsound: ['seed 3'] })), '1: FAILS WITHOUT ANY MUTANT: seed 3');
});
