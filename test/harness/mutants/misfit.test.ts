import test from 'ava';
import { misfitOf } from './misfit.js';
import { MUTANTS } from './mutants.js';
import { replaceOnce } from './replace-once.js';

test('a mutant must match exactly once, change the code and leave valid syntax', (t) => {
  const planted = (find: string, replace: string): string | undefined =>
    misfitOf({ name: 'some', why: 'Why.', file: 'file.js', find, replace }, () => 'if (a) go();');
  t.is(planted('if (a)', 'if (!a)'), undefined);
  t.regex(planted('if (b)', '') ?? '', /0 times/);
  t.regex(planted('if (a)', 'if (a)') ?? '', /changes nothing/);
  t.regex(planted('if (a)', 'if (a') ?? '', /Expected/);
});

test('there are at least 25 mutants, with unique names', (t) => {
  t.true(MUTANTS.length >= 25, `${MUTANTS.length}`);
  t.is(new Set(MUTANTS.map(({ name }) => name)).size, MUTANTS.length);
});

test('replaceOnce throws if the text occurs never or twice', (t) => {
  t.throws(() => replaceOnce('a b a', 'c', 'd'), { message: /0 times/ });
  t.throws(() => replaceOnce('a b a', 'a', 'd'), { message: /2 times/ });
  t.is(replaceOnce('if (x)\n    go();', 'if (x) go();', 'stay();'), 'stay();');
});
