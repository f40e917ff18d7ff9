import test from 'ava';
import { openTarget, parseRetention, readOptionsOf } from '../../src/cli/commands/backup-target.js';
import type { CliContext } from '../../src/cli/context/cli-context.js';

test('--keep takes a number from 1 up, or a time', (t) => {
  t.deepEqual(['48', '14d', '2 weeks'].map(parseRetention), [
    { count: 48 },
    { ageMs: 14 * 86_400_000 },
    { ageMs: 14 * 86_400_000 },
  ]);
  for (const text of ['0', '0d', '-1', '1.5', '6M', ''])
    t.throws(() => parseRetention(text), { message: /Give a number/ });
});

test('a target or an identity of the wrong kind is refused without quoting it', async (t) => {
  const context = {} as CliContext;
  for (const text of ['s3://id:hidden@bucket/a', 'https://id:hidden@host/bucket', 'gs://hidden', 's3://', ''])
    t.notRegex((await t.throwsAsync(openTarget(text, {}, context), { code: 'usage' })).message, /hidden/);
  t.notRegex(
    (await t.throwsAsync(readOptionsOf(['AGE-SECRET-KEY-1HIDDEN'], context), { code: 'usage' })).message,
    /HIDDEN/,
  );
});
