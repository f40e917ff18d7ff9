import test from 'ava';
import { ConfigError } from '../../src/config/config-error.js';
import { formatEncryptionKey, parseEncryptionKeys } from '../../src/config/encryption-keys.js';
import { encryptionKeyOf } from '../../src/model/file-cipher.js';

const [ONE, OTHER] = [0xfb, 0x17].map((byte) =>
  encryptionKeyOf(Uint8Array.from({ length: 32 }, (_, at) => (at < 2 ? byte : byte + 37 * at))),
);
const hex = Buffer.from(ONE.secret).toString('hex');
const parse = (text: string | Buffer) => parseEncryptionKeys('my.key', Buffer.from(text));

test('a key file is read as people save it', (t) => {
  for (const text of [
    hex,
    `${hex}\n`,
    `${hex.toUpperCase()}\r\n`,
    `\ufeff# the disks\r\n\r\n  ${hex}\t# since May\r\n\r\n`,
    Buffer.from(`\ufeff${hex}\r\n`, 'utf16le'),
    Buffer.from(`\ufeff${hex}\r\n`, 'utf16le').swap16(),
    Buffer.from(`${hex} # März`, 'latin1'),
    Buffer.from(ONE.secret).toString('base64'),
    Buffer.from(ONE.secret).toString('base64url'),
    formatEncryptionKey(ONE),
  ])
    t.deepEqual(parse(text), { current: ONE, all: [ONE], source: 'my.key' }, `${text}`);
});

test('the first line of a key file writes, and the others read', (t) => {
  t.like(parse(formatEncryptionKey(OTHER) + hex), { current: OTHER, all: [OTHER, ONE] });
  t.like(parse(`# off\nturn-encryption-off\r\n${hex}`), { current: undefined, all: [ONE] });
  t.like(parse(`${hex}\nnone`), { current: ONE, all: [ONE] });
});

test('a first line that a tool may have printed by accident, or that is not random, is in doubt', (t) => {
  const phrase = 'Please-replace-this-with-your-very-own-data';
  for (const line of ['none', 'None', '0'.repeat(64), 'deadbeef'.repeat(8), phrase]) {
    t.regex(`${parse(`${line}\n${hex}`).doubt}`, /^my\.key begins with ("none"|a placeholder)/);
    t.is(parse(`${hex}\n${line}`).doubt, undefined);
  }
  t.is(parse('turn-encryption-off').doubt, undefined);
});

test('a malformed or empty key file is refused, and the message does not quote it', (t) => {
  for (const line of [hex.slice(1), hex.slice(0, 43), `${hex}0`, hex + hex, `key = "${hex}"`, 'fbfb horse battery']) {
    const { message } = t.throws(() => parse(`# a comment\n${line}\n${hex}`), { instanceOf: ConfigError });
    t.regex(
      message,
      /^my\.key: line 2 is neither "turn-encryption-off" nor an encryption key.*memdb keygen --encryption/,
    );
    t.notRegex(message, /fbfb/);
  }
  t.throws(() => parse(Buffer.from(ONE.secret)), { message: /line 1 is neither/ });
  for (const text of ['', '\n', '# nothing\n']) t.throws(() => parse(text), { message: /holds no encryption key/ });
});
