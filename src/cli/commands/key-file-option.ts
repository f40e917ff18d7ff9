import { Option } from 'commander';
import { NO_ENCRYPTION_KEYS, parseEncryptionKeys } from '../../config/encryption-keys.js';
import type { EncryptionKeys } from '../../model/file-cipher.js';
import type { CliIo } from '../../terminal/cli-io.js';

const FLAG = '--encryption-key-file';

export interface KeyFileOptions {
  readonly encryptionKeyFile?: string;
}

/** For the commands that read the files of a node. */
export function keyFileOption(): Option {
  return new Option(`${FLAG} <file>`, 'the key file of a node that encrypts its log');
}

export function encryptionKeysOf({ encryptionKeyFile: path }: KeyFileOptions, io: CliIo): EncryptionKeys {
  return path === undefined ? { ...NO_ENCRYPTION_KEYS, source: FLAG } : parseEncryptionKeys(path, io.readFile(path));
}
