import { join } from 'node:path';
import test from 'ava';
import { sourceMappedStackTrace } from '../../src/platform/process/source-stack.js';

const units = new URL('../../src/config/units.js', import.meta.url).href;

test('stack positions in compiled files are mapped to the sources, and the rest is unchanged', (t) => {
  const stack = sourceMappedStackTrace(
    ['Error: no', `    at parse (${units}:20:3)`, `    at async ${units}:1:1`, '    at node:internal/main:1:2'].join(
      '\n',
    ),
  ).split('\n');
  const source = join(import.meta.dirname, '../../../src/config/units.ts');
  t.is(stack[0], 'Error: no');
  t.regex(stack[1] ?? '', new RegExp(`^ {4}at parse \\(${source.replaceAll('.', '\\.')}:\\d+:\\d+\\)$`));
  t.regex(stack[2] ?? '', new RegExp(`^ {4}at async ${source.replaceAll('.', '\\.')}:1:1$`));
  t.is(stack[3], '    at node:internal/main:1:2');
});

test('a stack position in a file without a source map is unchanged', (t) => {
  const stack = 'Error: no\n    at x (file:///nowhere/there.js:3:4)';
  t.is(sourceMappedStackTrace(stack), stack);
});
