import test from 'ava';
import { runScript } from './support/run-script.js';

/** Each reply is that of Redis 7.0.15. */
const REPLIES: readonly (readonly [code: string, reply: unknown])[] = [
  ['bit.tobit(2^32 + 5), bit.tobit(2^31), bit.tobit(-1)', [5, -(2 ** 31), -1]],
  ["bit.tobit(1.5), bit.tobit(2.5), bit.tobit('0x10')", [2, 2, 16]],
  ['bit.band(7, 14, 12), bit.bor(1, 2, 8), bit.bxor(5, 1), bit.bnot(0)', [4, 11, 4, -1]],
  ['bit.lshift(1, 31), bit.lshift(1, 33), bit.rshift(-1, 28), bit.rshift(-1, 0)', [-(2 ** 31), 2, 15, -1]],
  ['bit.arshift(-256, 4), bit.rol(0x80000001, 1), bit.ror(3, 1), bit.rol(5, 0)', [-16, 3, 1 - 2 ** 31, 5]],
  ['bit.bswap(0x12345678)', [0x78563412]],
  ['bit.tohex(255), bit.tohex(-1, -4), bit.tohex(0x123, 2), bit.tohex(1, 0)', ['000000ff', 'FFFF', '23', '']],
  ['bit.tohex(255, -2^31)', ['000000FF']],
];

test('bit computes with signed 32-bit integers', (t) => {
  for (const [code, reply] of REPLIES) t.deepEqual(runScript(`return {${code}}`).reply, reply, code);
});

test('bit refuses what is not a number', (t) => {
  t.regex(`${runScript('bit.band(1, {})').reply}`, /bad argument #2 to 'band' \(number expected, got table\)/);
  t.regex(`${runScript('bit.bor()').reply}`, /bad argument #1 to 'bor' \(number expected, got no value\)/);
});
