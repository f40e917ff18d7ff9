import { addLiveParts, sumOfParts } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { MARK_MAX, REGISTER_TIMES_MAX, readRegister } from '../../src/model/counter-register.js';
import { RegisterParts } from '../../src/model/register-parts.js';
import { Span } from '../../src/model/span.js';

const sums = fc.oneof(fc.bigInt({ min: -9n, max: 9n }), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }));

test('the parts of a register sum, expire and are stored as a map of them would be', async (t) => {
  const sets = fc.array(fc.tuple(fc.nat(40), sums), { minLength: 1, maxLength: 60, size: 'max' });
  const property = fc.property(sets, fc.integer({ min: 1, max: 40 }), fc.nat(3), (all, wallMs, operations) => {
    const [parts, loaded, value, model] = [new RegisterParts(), new RegisterParts(), new Span(), new Map(all)];
    for (const [expiresAtMs, sum] of all) parts.set(expiresAtMs, sum);
    parts.encode(value, new BigInt64Array(operations), operations);
    t.deepEqual(readRegister(value.view, 0, value.length, operations, parts.expiresAtMs), parts.toMap());
    loaded.load(value, operations, parts.expiresAtMs);
    const live = addLiveParts(new Map(), model, wallMs);
    t.is(loaded.sumAt(wallMs), sumOfParts(live));
    t.is(loaded.expiresAtMs, model.has(0) ? 0 : Math.max(...model.keys()));
    loaded.dropExpired(wallMs);
    for (let ms = 0; ms <= 40; ms++) t.is(loaded.get(ms), (ms <= MARK_MAX ? model : live).get(ms));
  });
  await fc.assert(property, { seed: 1 });
});

test('a full register has room only for an expiry that it has, until one has passed', (t) => {
  const parts = new RegisterParts();
  for (let at = 0; at < REGISTER_TIMES_MAX; at++) parts.set(100 + at, 1n);
  t.deepEqual(
    [0, 100, 5000].map((expiresAtMs) => parts.hasRoomFor(expiresAtMs, 99)),
    [true, true, false],
  );
  t.true(parts.hasRoomFor(5000, 100));
});
