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
 * Reads a key file. Each line has a key in hexadecimal digits or base64, or the word `none`, and the first is the current
 * one. `#` begins a comment. Throws `ConfigError`, whose message never quotes the file.
 */
export function parseEncryptionKeys(source: string, bytes: Uint8Array): EncryptionKeys {
  const keys = savedText(bytes)
    .split(/\r\n?|\n/)
    .flatMap((line, index) => {
      const word = line.replace(/#.*/s, '').trim();
      if (word === '') return [];
      if (word.toLowerCase() === 'none') return [undefined];
      // A hexadecimal key that was cut to 43 digits would pass for base64.
      const secret = /^[0-9a-f]{43}$/i.test(word) ? undefined : readSecret(word);
      if (secret !== undefined) return [encryptionKeyOf(secret)];
      const expected = 'an encryption key of 32 bytes, as 64 hexadecimal digits or in base64';
      throw keyFileError(source, `line ${index + 1} is neither "none" nor ${expected}; ${HOW_TO_MAKE}`);
    });
  // A command that failed to fetch the key leaves an empty file, which must not turn encryption off.
  if (keys.length === 0)
    throw keyFileError(source, `holds no encryption key; put the key there, or for a new one: ${HOW_TO_MAKE}`);
  return { current: keys[0], all: keys.filter((key) => key !== undefined), source };
}

export function keyFileError(source: string, message: string): ConfigError {
  return new ConfigError([{ source, key: ENCRYPTION_SETTING, message }]);
}
