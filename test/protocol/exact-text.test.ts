import {
  bytesOfBase64,
  EXPIRES_AT_MS_MAX,
  inexactNumber,
  jsonParts,
  lifetimeFor,
  parseDurationMs,
  parseExpiresAtMs,
  storedText,
  TTL_MS_MAX,
  textOfUtf8,
} from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';

const NOON_MS = Date.UTC(2027, 0, 31, 12);

test('an expiry time is parsed in the common date formats', (t) => {
  for (const text of [
    '2027-01-31T12:00:00Z',
    ' 2027-01-31t12:00z ',
    '2027-01-31T12:00:00.000000+00:00',
    '2027-01-31 13:00:00+01',
    '2027-01-31 17:30:00 +0530',
    '2027-01-31T07:00:00-05:00',
    '2027-01-31 12:00:00 UTC',
    '2027-01-31 13:00 GMT+1',
    '2027-01-31 13:00:00 +0100 CET',
    '2027-01-31T13:00+01:00[Europe/Berlin]',
    '2027/1/31 12:00 PM UTC',
    '2027-01-31 12:00 AM -12:00',
    '2027-01-30T24:00:00-12:00',
    '20270131T120000Z',
    'Sun, 31 Jan 2027 12:00:00 GMT',
    '31 January 2027 13:00 +0100',
    'Sun Jan 31 2027 13:00:00 GMT+0100 (Central European Standard Time)',
    'January 31, 2027, 1:00\u202fPM UTC+1',
    'Sun Jan 31 12:00:00 UTC 2027',
    '1801396800',
    '1801396800.0',
    '1801396800000',
  ]) {
    t.is(parseExpiresAtMs(text), NOON_MS, text);
  }
  t.is(parseExpiresAtMs('2027-01-31T12:00:00,5Z'), NOON_MS + 500);
  t.is(parseExpiresAtMs('2027-01-31T12:00:00.123001Z'), NOON_MS + 124, 'no value expires early');
});

test('every expiry time round-trips through the text format of exports', async (t) => {
  const isReadBack = (ms: number) => parseExpiresAtMs(new Date(ms).toISOString()) === ms;
  await fc.assert(fc.property(fc.integer({ min: 1, max: EXPIRES_AT_MS_MAX }), isReadBack));
  t.true(isReadBack(EXPIRES_AT_MS_MAX));
});

test('an invalid or ambiguous expiry time is refused with the reason', (t) => {
  for (const [reason, ...texts] of [
    ['is not in the calendar', '2027-02-30T00:00:00Z', '2027-02-29 00:00Z', '2027-13-01T00:00Z', '2027-01-31T24:01Z'],
    ['is not in the calendar', '2027-01-31T12:60Z', '2027-01-31 13:00 PM UTC', '2027-01-31T12:00+25:00'],
    ['is not in the calendar', '31 Foo 2027 12:00 GMT', '+275760-09-13T00:00:00.001Z'],
    ['needs a time of day with its zone', '2027-01-31', '2027-01-31 12:00:00', '31 Jan 2027', 'Jan 31, 2027 12:00'],
    ['is no time', '', '01/02/2027 12:00Z', '2027-01-31 12:00 CST', '46418.5', '20270131', '1801396800000000'],
  ]) {
    for (const text of texts) t.true(`${parseExpiresAtMs(text)}`.startsWith(reason), text);
  }
});

test('a duration may have capitals, weeks and several units', (t) => {
  t.deepEqual(
    ['1h30m', '1 h 30 min', '90 Minutes', '1.5H', '2hrs', '2w'].map(parseDurationMs),
    [5_400_000, 5_400_000, 5_400_000, 5_400_000, 7_200_000, 1_209_600_000],
  );
  for (const text of ['1h30', '30m1h', '1m1m', '1,5h', '1y', '1 month', '1h-30m', `${'9'.repeat(20)}d`]) {
    t.is(parseDurationMs(text), undefined, text);
  }
});

test('a time to live above the maximum becomes an absolute expiry', (t) => {
  t.deepEqual(lifetimeFor(TTL_MS_MAX, NOON_MS), { ttlMs: TTL_MS_MAX });
  t.deepEqual(lifetimeFor(TTL_MS_MAX + 1, NOON_MS), { expiresAt: new Date(NOON_MS + TTL_MS_MAX + 1) });
  t.deepEqual(lifetimeFor(2 ** 63, NOON_MS), { expiresAt: new Date(EXPIRES_AT_MS_MAX) });
});

test('conversions between text and bytes refuse input that they cannot convert losslessly', (t) => {
  t.is(textOfUtf8(Buffer.from('x\ufeffMüller\ufffd').subarray(1)), '\ufeffMüller\ufffd');
  for (const hex of ['4dfc6c', 'eda080', 'c080', 'e282']) t.is(textOfUtf8(Buffer.from(hex, 'hex')), undefined, hex);
  for (const text of ['+/8=', '-_8', ' +/\r\n8=\n']) t.deepEqual(bytesOfBase64(text), Buffer.of(0xfb, 0xff), text);
  for (const text of ['QUJDR', 'QQ==QQ==', 'a b', 'QQ===', 'QUJD!']) t.is(bytesOfBase64(text), undefined, text);
});

test('jsonParts returns the source text of each part unchanged', async (t) => {
  t.deepEqual(jsonParts(String.raw` { "a\"" : 1.50 , "b":{"c":[1, "]\\"]},"b":"x,\":y"} `), [
    { name: 'a"', source: '1.50' },
    { name: 'b', source: String.raw`{"c":[1, "]\\"]}` },
    { name: 'b', source: String.raw`"x,\":y"` },
  ]);
  for (const json of ['[ ]', '{}', '1', '"[1]"']) t.deepEqual(jsonParts(json), [], json);
  const stored = (json: string) => jsonParts(json).map(({ source }) => storedText(source));
  t.deepEqual(stored('["\\u00e4", 12345678901234567890, 1e400, null]'), ['ä', '12345678901234567890', '1e400', 'null']);
  const isCutRight = (items: unknown[]) => {
    const sources = jsonParts(JSON.stringify(items, undefined, 1)).map(({ source }) => source);
    return JSON.stringify(sources.map((source) => JSON.parse(source))) === JSON.stringify(items);
  };
  await fc.assert(fc.property(fc.array(fc.jsonValue()), isCutRight));
});

test('a JSON number counts as exact if parsing and printing give the same number', (t) => {
  t.is(inexactNumber('[0, -0.0, 0.1, 1.50, 100, 1E3, 6.02e23, 5e-324, 9007199254740992, true, "1e400"]'), undefined);
  for (const number of ['9007199254740993', '-12345678901234567890', '0.10000000000000000001', '1e400', '1e-400']) {
    t.is(inexactNumber(`{"a\\"1e400":[1,${number}]}`), number);
  }
});
