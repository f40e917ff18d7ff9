import test from 'ava';
import { runCases } from './run-cases.js';
import { callTypeScript } from './typescript-caller.js';

test('the TypeScript client passes the shared conformance cases', async (t) => {
  await runCases(t, callTypeScript);
});
