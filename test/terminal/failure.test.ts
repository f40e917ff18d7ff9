import { MemDbError } from '@memdb/protocol';
import test from 'ava';
import { ExitCode } from '../../src/terminal/cli-error.js';
import { describeFailure } from '../../src/terminal/failure.js';

const TIMEOUT = new MemDbError('timeout', 'no answer', { outcome: 'unknown' });

test('an unanswered write exits with "outcome unknown", and an unanswered read with "unreachable"', (t) => {
  const [write, read] = [true, false].map((mayWrite) =>
    describeFailure(TIMEOUT, { connected: true, mayWrite, needsAdmin: false }),
  );
  t.like(write, { exitCode: ExitCode.outcomeUnknown, outcome: 'unknown' });
  t.like(read, { exitCode: ExitCode.unreachable, outcome: 'not-applied' });
});

test('the hint for a cluster that does not answer names where the command found its address', (t) => {
  const state = { connected: false, mayWrite: false, needsAdmin: false };
  t.regex(describeFailure(TIMEOUT, { ...state, origin: 'url' }).hint ?? '', /--url/);
  t.regex(describeFailure(TIMEOUT, { ...state, origin: 'dev' }).hint ?? '', /memdb dev/);
  t.regex(describeFailure(TIMEOUT, { ...state, origin: 'node' }).hint ?? '', /systemctl status memdb/);
});
