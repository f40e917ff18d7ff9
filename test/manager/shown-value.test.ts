import { showValue } from '@memdb/clustermanager/parts/cluster/shown-value.js';
import { SHOWN_VALUE_BYTES_MAX } from '@memdb/clustermanager/parts/limits.js';
import test from 'ava';

test('long text is truncated at a character boundary', (t) => {
  for (const character of ['é', '€', '😀']) {
    const { length } = Buffer.from(character);
    for (let offset = 0; offset < length; offset++) {
      const text = 'x'.repeat(offset) + character.repeat(SHOWN_VALUE_BYTES_MAX);
      const bytes = Buffer.from(text);
      const { value = '', ...rest } = showValue(bytes);
      t.deepEqual(rest, { bytes: bytes.length, cut: true });
      t.true(text.startsWith(value));
      const shownBytes = Buffer.from(value).length;
      t.true(shownBytes <= SHOWN_VALUE_BYTES_MAX && shownBytes > SHOWN_VALUE_BYTES_MAX - length);
    }
  }
});

test('a value that a node truncated in mid-character is still shown as text', (t) => {
  t.deepEqual(showValue(Buffer.from('a€').subarray(0, 3), 4), { value: 'a', bytes: 4, cut: true });
  t.deepEqual(
    showValue(Buffer.from('a€').subarray(0, 3)),
    { valueBase64: 'YeKC', bytes: 3 },
    'no beginning, but a whole',
  );
});

test('a binary value of any length is shown in base64', (t) => {
  t.deepEqual(showValue(Uint8Array.of(0x80)), { valueBase64: 'gA==', bytes: 1 });
  const long = showValue(new Uint8Array(SHOWN_VALUE_BYTES_MAX + 9).fill(0x80));
  t.is(long.value, undefined);
  t.true(long.cut);
});
