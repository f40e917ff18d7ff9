import test from 'ava';
import { differenceOf } from '../../src/migrate/compare/key-difference.js';
import { plainReply } from '../../src/redis/commands/core/reply.js';
import { localCommands, runOnValue } from './support/local-commands.js';

/** What Valkey 9.1 holds after `PFADD key a b c`, and after a `PFCOUNT` has cached its result. */
const ADDED = 'HYLL\x01\0\0\0\0\0\0\0\0\0\0\x80`\xf3\x80P\xb1\x84K\xfb\x80BZ';
const COUNTED = `${ADDED.slice(0, 8)}\x03\0\0\0\0\0\0\0${ADDED.slice(16)}`;

async function run(line: string, value?: string): Promise<readonly [reply: string, next: string | undefined]> {
  const { replies, next } = await runOnValue(localCommands(), [line.split(' ')], value);
  return [`${plainReply(replies[0]) as bigint}`, next?.value];
}

test('a HyperLogLog has the bytes of Redis, and a count that Redis has cached holds until a register changes', async (t) => {
  t.deepEqual(await run('pfadd key a b c'), ['1', ADDED]);
  t.deepEqual(await run('pfcount key', ADDED), ['3', undefined]);
  t.deepEqual(await run('pfcount key', COUNTED.replace('\x03', '\x09')), ['9', undefined]);
  t.deepEqual(await run('pfadd key b', COUNTED), ['0', undefined]);
  const [, changed] = await run('pfadd key d', COUNTED);
  t.deepEqual(await run('pfcount key', changed), ['4', undefined]);
});

test('a corrupt HyperLogLog is refused, and stays as it is', async (t) => {
  const cases = [
    [`${ADDED}hello`, 'pfcount key', 'INVALIDOBJ'],
    [`${ADDED}hello`, 'pfmerge key', 'INVALIDOBJ'],
    [ADDED.slice(0, -1), 'pfcount key', 'INVALIDOBJ'],
    [ADDED.slice(0, 16), 'pfadd key a', 'INVALIDOBJ'],
    [ADDED.replace('\x01', '\0'), 'pfadd key a', 'WRONGTYPE'],
    [ADDED.replace('\x01', '\x02'), 'pfcount key', 'WRONGTYPE'],
    ['', 'pfcount key', 'WRONGTYPE'],
  ];
  for (const [value, line, code] of cases) {
    const [reply, next] = await run(line, value);
    t.true(reply.includes(code) && next === undefined, `${line}: ${reply}`);
  }
});

test('compare takes two HyperLogLogs for equal if only their cached counts differ', (t) => {
  const [added, counted, other] = [ADDED, COUNTED, ADDED.replace('\x84', '\x88')].map(
    (text) =>
      ({ kind: 'key', key: Buffer.from('key'), value: Buffer.from(text, 'latin1'), expiresAtMs: undefined }) as const,
  );
  t.is(differenceOf(counted, added), undefined);
  t.regex(`${differenceOf(counted, other)}`, /^its value is/);
});
