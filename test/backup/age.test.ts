import { generateIdentity, identityToRecipient } from 'age-encryption';
import test from 'ava';
import { decryptionWith, encryptionTo } from '../../src/backup/history/age.js';

const CONTENT = Uint8Array.from(Buffer.from('a key and its value'));
const fileOf = (text: string, encoding: BufferEncoding = 'utf8') => [
  { path: 'key.txt', bytes: Buffer.from(text, encoding) },
];

test('each recipient opens an object with its identity file, however that was saved, and no other does', async (t) => {
  const [one, two, stranger] = await Promise.all([generateIdentity(), generateIdentity(), generateIdentity()]);
  const [first, second] = await Promise.all([one, two].map((identity) => identityToRecipient(identity)));
  const { recipients, encrypt } = await encryptionTo([` ${second}, ${first}\n`, second]);
  t.deepEqual(recipients, [first, second].sort());
  const stored = await encrypt(CONTENT);
  t.regex(Buffer.from(stored).toString('latin1'), /^age-encryption.org\/v1\n/);
  const text = `\ufeff# created: today\r\n# public key: ${first}\r\n${one} \r\n\r\n`;
  for (const file of [fileOf(text), fileOf(text, 'utf16le'), fileOf(`${stranger}\n${two}`)])
    t.deepEqual(await (await decryptionWith(file))(stored), CONTENT);
  t.is(await (await decryptionWith(fileOf(stranger)))(stored), undefined);
});

test('an invalid recipient or identity is refused without quoting it', async (t) => {
  const identity = await generateIdentity();
  const recipient = await identityToRecipient(identity);
  for (const [attempt, message] of [
    [() => encryptionTo([identity]), /was given an identity/],
    [() => encryptionTo([recipient.slice(0, -1)]), /takes a recipient/],
    [() => encryptionTo(['']), /takes a recipient/],
    [() => decryptionWith(fileOf(`# key\n${identity.slice(0, -1)}`)), /line 2 of key.txt/],
    [() => decryptionWith(fileOf(recipient)), /has no identity/],
  ] as const) {
    const error = await t.throwsAsync(attempt, { message });
    t.false(error.message.toUpperCase().includes(identity.slice(20, 40)));
  }
});
