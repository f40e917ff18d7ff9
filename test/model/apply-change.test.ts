import {
  type ChangeReply,
  decodeChangeReply,
  decodeKeyChange,
  encodeChangeReply,
  encodeKeyChange,
  type KeyChange,
} from '@memdb/protocol';
import test from 'ava';
import { parseInt64 } from '../../src/model/apply-change.js';
import { applyChange } from '../harness/support/apply-change.js';

const text = (value: string): Uint8Array => new TextEncoder().encode(value);
const add = { kind: 'add', amount: -3n, least: -(2n ** 63n), most: 2n ** 63n - 1n, saturates: true } as const;

const CHANGES: readonly KeyChange[] = [
  { condition: { kind: 'none' }, effect: { kind: 'keep' }, expiry: { kind: 'keep' }, tells: 'nothing' },
  {
    condition: { kind: 'absent' },
    effect: { kind: 'put', value: text('v') },
    expiry: { kind: 'never' },
    tells: 'before',
  },
  {
    condition: { kind: 'value', value: text('') },
    effect: { kind: 'remove' },
    expiry: { kind: 'keep' },
    tells: 'before',
  },
  {
    condition: { kind: 'stamp', stamp: { counter: 2 ** 40, node: 7 } },
    effect: { kind: 'append', value: text('') },
    expiry: { kind: 'at', ms: 2 ** 41, unlessSet: true },
    tells: 'after',
  },
  { condition: { kind: 'otherValue', value: text('x') }, effect: add, expiry: { kind: 'keep' }, tells: 'after' },
  {
    condition: { kind: 'none' },
    effect: { kind: 'line', value: text('3{}') },
    expiry: { kind: 'never' },
    tells: 'after',
  },
];

test('a conditional write round-trips through its encoding, and a truncated or malformed one is refused', (t) => {
  for (const change of CHANGES) {
    const bytes = encodeKeyChange(change);
    t.deepEqual(decodeKeyChange(bytes), change);
    for (const [at, most] of [5, 5, 2, 2].entries()) {
      t.throws(() => decodeKeyChange(Uint8Array.from(bytes, (byte, index) => (index === at ? most + 1 : byte))));
    }
    const hasOpenEnd = 'value' in change.effect;
    if (!hasOpenEnd) t.throws(() => decodeKeyChange(Uint8Array.of(...bytes, 0)));
    if (!hasOpenEnd) t.throws(() => decodeKeyChange(bytes.subarray(0, -1)));
  }
});

test('the reply to a conditional write round-trips through its encoding', (t) => {
  const stamp = { counter: 90, node: 2 };
  const replies: readonly ChangeReply[] = [
    { applied: true, stamp, expiresAtMs: 0, value: undefined },
    { applied: false, stamp, expiresAtMs: 2 ** 41, value: text('held') },
  ];
  for (const reply of replies) {
    const bytes = encodeChangeReply(reply);
    t.deepEqual(decodeChangeReply(bytes, new DataView(bytes.buffer), 0, bytes.length), reply);
  }
});

test('a saturating add clamps to its bounds, and no value grows beyond the size limit', (t) => {
  const held = { value: text('5'), expiresAtMs: 9, stamp: { counter: 1, node: 1 } };
  const change = { condition: { kind: 'none' }, expiry: { kind: 'keep' }, tells: 'after' } as const;
  const bounded = { ...add, amount: 9n, least: 0n, most: 10n };
  t.deepEqual(applyChange(held, { ...change, effect: bounded }, 99), {
    kind: 'applied',
    value: Buffer.from('10'),
    expiresAtMs: 9,
  });
  t.deepEqual(applyChange(held, { ...change, effect: { ...bounded, saturates: false } }, 99), { kind: 'unmet' });
  const append = { kind: 'append', value: text('6789') } as const;
  t.deepEqual(applyChange(held, { ...change, effect: append }, 4), { kind: 'too-long' });
  t.is(parseInt64(text(`${-(2n ** 63n)}`)), -(2n ** 63n));
  t.is(parseInt64(text('-9223372036854775809')), undefined);
});
