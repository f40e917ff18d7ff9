import test from 'ava';
import { loneNode } from './support/lone-node.js';

test('a HyperLogLog keeps its elements when it becomes dense', async (t) => {
  const ask = loneNode();
  const add = (from: number) => ask(`PFADD h ${Array.from({ length: 1000 }, (_, at) => from + at).join(' ')}`);
  await add(0);
  t.true(Number(await ask('STRLEN h')) < 3000);
  for (const from of [1000, 2000]) await add(from);
  t.is(await ask('STRLEN h'), '12304');
  t.is(await add(0), '0');
  t.true(Math.abs(Number(await ask('PFCOUNT h')) - 3000) < 60);
});
