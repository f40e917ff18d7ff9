import { generateHybridIdentity, generateIdentity, identityToRecipient } from 'age-encryption';
import test from 'ava';
import { decryptionWith, encryptionTo } from '../../src/backup/history/age.js';

const CONTENT = Uint8Array.from(Buffer.from('a key and its value'));
const fileOf = (text: string, encoding: BufferEncoding = 'utf8') => [
  { path: 'key.txt', bytes: Buffer.from(text, encoding) },
];

test('each recipient opens an object with its identity file, however that was saved, and no other does', async (t) => {
  const [one, two, stranger] = await Promise.all([generateIdentity(), generateHybridIdentity(), generateIdentity()]);
  const [first, second] = await Promise.all([one, two].map((identity) => identityToRecipient(identity)));
  const { recipients, encrypt } = await encryptionTo([` ${second}, ${first}\n`, second]);
  t.deepEqual(recipients, [first, second].sort());
  const stored = await encrypt(CONTENT);
  t.regex(Buffer.from(stored).toString('latin1'), /^age-encryption.org\/v1\n/);
  const text = `\ufeff# created: today\r\n# public key: ${first}\r\n${one} \r\n\r\n`;
  for (const file of [fileOf(text), fileOf(text, 'utf16le'), fileOf(`${stranger}\n${two}`)]) {
    const content = new Uint8Array(CONTENT.length);
    t.true(await (await decryptionWith(file))(stored, content));
    t.deepEqual(content, CONTENT);
  }
  t.false(await (await decryptionWith(fileOf(stranger)))(stored, new Uint8Array(CONTENT.length)));
});

test('an object of any length is decrypted, and of a damaged one all chunks that authenticate', async (t) => {
  const identity = await generateIdentity();
  const { encrypt } = await encryptionTo([await identityToRecipient(identity)]);
  const decrypt = await decryptionWith(fileOf(identity));
  const opened = async (length: number, damage = (stored: Uint8Array) => stored): Promise<number> => {
    const content = new Uint8Array(length);
    await decrypt(damage(await encrypt(new Uint8Array(length).fill(7))), content);
    return content.filter((byte) => byte === 7).length;
  };
  for (const length of [65_535, 65_536, 65_537, 131_072]) t.is(await opened(length), length);
  t.is(await opened(140_000, (stored) => stored.with(70_000, ~stored[70_000])), 140_000 - 65_536);
  t.is(await opened(140_000, (stored) => stored.subarray(0, 70_000)), 65_536);
});

test('an invalid recipient or identity is refused without quoting it', async (t) => {
  const identity = await generateIdentity();
  const recipient = await identityToRecipient(identity);
  for (const [attempt, message] of [
    [() => encryptionTo([identity]), /was given an identity/],
    [() => encryptionTo([recipient.slice(0, -1)]), /takes a recipient/],
    [() => encryptionTo([recipient, 'age1tag1qqqq']), /hardware key/],
    [() => encryptionTo(['age1tagpq1qqqq']), /hardware key/],
    [() => decryptionWith(fileOf('AGE-PLUGIN-TPM-1QQQQ')), /identity of a plugin/],
    [() => encryptionTo(['']), /takes a recipient/],
    [() => decryptionWith(fileOf(`# key\n${identity.slice(0, -1)}`)), /line 2 of key.txt/],
    [() => decryptionWith(fileOf(recipient)), /has no identity/],
  ] as const) {
    const error = await t.throwsAsync(attempt, { message });
    t.false(error.message.toUpperCase().includes(identity.slice(20, 40)));
  }
});
