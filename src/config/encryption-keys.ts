import {
  ENCRYPTION_KEY_BYTES,
  type EncryptionKey,
  type EncryptionKeys,
  encryptionKeyOf,
} from '../model/file-cipher.js';
import type { Random } from '../ports/random.js';
import { ConfigError } from './config-error.js';
import { readSecret } from './key-ring.js';
import { savedText } from './saved-text.js';

export const ENCRYPTION_SETTING = 'storage.encryption_key_file';
export const NO_ENCRYPTION_KEYS: EncryptionKeys = { current: undefined, all: [], source: ENCRYPTION_SETTING };

/** The line that turns encryption off. No tool prints it by accident, as Python prints `None`. */
const OFF = 'turn-encryption-off';
/** 32 random bytes have fewer different ones less than once in a trillion. */
const DISTINCT_BYTES_MIN = 16;
const HOW_TO_MAKE = '`memdb keygen --encryption` prints one';

export function generateEncryptionKey(random: Random): EncryptionKey {
  const secret = new Uint8Array(ENCRYPTION_KEY_BYTES);
  random.fill(secret);
  return encryptionKeyOf(secret);
}

/** The line of a key file. */
export function formatEncryptionKey({ id, secret }: EncryptionKey): string {
  return `${Buffer.from(secret).toString('hex')}  # key ${id}\n`;
}

/**
 * Reads a key file. Each line has a key in hexadecimal digits or base64, or `turn-encryption-off`, and the first is the current
 * one. `#` begins a comment. Throws `ConfigError`, whose message never quotes the file.
 */
export function parseEncryptionKeys(source: string, bytes: Uint8Array): EncryptionKeys {
  const lines = savedText(bytes)
    .split(/\r\n?|\n/)
    .flatMap((line, index) => {
      const word = line.replace(/#.*/s, '').trim();
      if (word === '') return [];
      if (word === OFF || word.toLowerCase() === 'none') return { word, key: undefined };
      // A hexadecimal key that was cut to 43 digits would pass for base64.
      const secret = /^[0-9a-f]{43}$/i.test(word) ? undefined : readSecret(word);
      if (secret !== undefined) return { word, key: encryptionKeyOf(secret) };
      const expected = 'an encryption key of 32 bytes, as 64 hexadecimal digits or in base64';
      throw keyFileError(source, `line ${index + 1} is neither "${OFF}" nor ${expected}; ${HOW_TO_MAKE}`);
    });
  // A command that failed to fetch the key leaves an empty file, which must not turn encryption off.
  if (lines.length === 0)
    throw keyFileError(source, `holds no encryption key; put the key there, or for a new one: ${HOW_TO_MAKE}`);
  const [{ word, key: current }] = lines;
  const doubt = doubtAbout(word, current);
  const all = lines.flatMap(({ key }) => key ?? []);
  return { current, all, source, ...(doubt && { doubt: `${source} begins with ${doubt}` }) };
}

function doubtAbout(word: string, key: EncryptionKey | undefined): string | undefined {
  if (word === OFF) return undefined;
  if (key === undefined)
    return `"none", which tools print when they find no key. Put the key there, or to store the data unencrypted, "${OFF}"`;
  const isPhrase = word.length < 64 && ![/[a-z]/, /[A-Z]/, /[0-9+/]/].every((kind) => kind.test(word));
  if (!isPhrase && new Set(key.secret).size >= DISTINCT_BYTES_MIN) return undefined;
  const spelling = isPhrase ? '. If it is random after all, write it in hexadecimal digits' : '';
  return `a placeholder, and no random key. Put a key into the first line; ${HOW_TO_MAKE}${spelling}`;
}

export function keyFileError(source: string, message: string): ConfigError {
  return new ConfigError([{ source, key: ENCRYPTION_SETTING, message }]);
}
