import type { MemDbConfig } from '../config/config.js';
import {
  ENCRYPTION_SETTING,
  keyFileError,
  NO_ENCRYPTION_KEYS,
  parseEncryptionKeys,
} from '../config/encryption-keys.js';
import type { EncryptionKeys } from '../model/file-cipher.js';
import { systemErrorCode } from '../platform/disk/disk-error.js';
import { isOnSameFileSystem } from '../platform/disk/file-calls.js';
import { isReadableByOthers } from '../platform/disk/file-watch.js';
import { CliError } from '../terminal/cli-error.js';
import type { CliIo } from '../terminal/cli-io.js';
import { shellWord } from '../terminal/text-table.js';

export interface LoadedEncryptionKeys {
  readonly keys: EncryptionKeys;
  readonly warnings: readonly string[];
}

/** Reads the key file that the configuration names, if any. Throws `ConfigError` with advice. */
export function loadEncryptionKeys({ storage, node }: MemDbConfig, io: CliIo): LoadedEncryptionKeys {
  const path = storage.encryptionKeyFile;
  if (path === undefined) return { keys: NO_ENCRYPTION_KEYS, warnings: [] };
  const keys = parseEncryptionKeys(path, readKeyFile(path, io));
  const warnings = keys.doubt === undefined ? [] : [keys.doubt];
  // systemd opens a credential to the service by an access control list, which looks like a right of the group.
  const credentials = io.environment.CREDENTIALS_DIRECTORY;
  if (isReadableByOthers(path) && !(credentials && path.startsWith(`${credentials}/`)))
    warnings.push(`${path} can be read by other users of this machine; run: chmod 600 ${shellWord(path)}`);
  if (keys.current !== undefined && isOnSameFileSystem(path, node.dataDir))
    warnings.push(`${path} is on the file system of ${node.dataDir}, so whoever gets that disk gets the key too`);
  return { keys, warnings };
}

function readKeyFile(path: string, io: CliIo): Uint8Array {
  try {
    return io.readFile(path);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const advice =
      systemErrorCode(error.cause) === 'EACCES'
        ? `it must belong to the user that runs the node: chown USER ${shellWord(path)}`
        : `${ENCRYPTION_SETTING} names it, and the node does not start without it`;
    throw keyFileError(path, `${error.message}; ${advice}`);
  }
}
