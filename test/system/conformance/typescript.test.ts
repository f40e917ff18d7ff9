import test from 'ava';
import { runCases } from './run-cases.js';
import { callTypeScript } from './typescript-caller.js';

test('the TypeScript client does what the cases say, which the Java client runs too', async (t) => {
  await runCases(t, callTypeScript);
});
