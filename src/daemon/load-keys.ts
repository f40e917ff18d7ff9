import { dirname } from 'node:path';
import { ConfigError } from '../config/config-error.js';
import { type KeyRing, type KeyRole, parseKeys } from '../config/key-ring.js';
import { exactSavedText } from '../config/saved-text.js';
import { systemErrorCode } from '../platform/disk/disk-error.js';
import { isReadableByOthers } from '../platform/disk/file-watch.js';
import { CliError } from '../terminal/cli-error.js';
import type { CliIo } from '../terminal/cli-io.js';
import { shellWord } from '../terminal/text-table.js';

export interface LoadedKeys {
  readonly ring: KeyRing;
  readonly warnings: readonly string[];
}

const keyPurposeTextByRole = {
  node: 'which nodes need among themselves',
  admin: 'which the manager shows to the nodes',
  client: 'which programs connect with',
  apps: 'from which the secrets of applications derive',
  viewer: 'which opens the dashboard without values and buttons',
} as const;

/** Reads the keys file, which must hold a key of role `needed`. Throws `ConfigError` with advice. */
export function loadKeys(path: string, io: CliIo, needed: KeyRole = 'node'): LoadedKeys {
  const keys = readKeys(path, io);
  if (keys.ring.preferred(needed) === undefined) throw keysConfigError(path, missingKeyRoleMessage(needed));
  return keys;
}

/** The error text for a keys file that has no key of this role. The caller prefixes it with the file's name. */
export function missingKeyRoleMessage(role: KeyRole): string {
  return `holds no key of role "${role}", ${keyPurposeTextByRole[role]}; append the output of: memdb keygen --role ${role}`;
}

/** Reads the keys file without requiring a key of any particular role. Throws `ConfigError`. */
export function readKeys(path: string, io: CliIo): LoadedKeys {
  const ring = parseKeys(path, readText(path, io));
  const warnings = isReadableByOthers(path)
    ? [`${path} can be read by other users of this machine; run: chmod 600 ${shellWord(path)}`]
    : [];
  return { ring, warnings };
}

function readText(path: string, io: CliIo): string {
  let bytes: Uint8Array;
  try {
    bytes = io.readFile(path);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    throw keysConfigError(path, `${error.message}; ${unreadableKeysFileAdvice(path, systemErrorCode(error.cause))}`);
  }
  const text = exactSavedText(bytes);
  if (text === undefined) throw keysConfigError(path, 'is not UTF-8 text');
  return text;
}

/**
 * Advice for a keys file that cannot be read. Suggests creating it only if it is missing, so that following the advice
 * never overwrites keys.
 */
function unreadableKeysFileAdvice(path: string, code: string): string {
  const file = shellWord(path);
  if (code === 'EACCES') return `it must belong to the user that runs the node: chown USER ${file}`;
  if (code !== 'ENOENT') return 'auth.keys_file names the file with the keys of the cluster';
  return (
    'auth.keys_file names it. All nodes of a cluster have the same keys: copy the file of another node. For a new cluster make ' +
    `one: (mkdir -p ${shellWord(dirname(path))}; umask 077; for r in node client admin; do memdb keygen --role $r; done >> ${file})`
  );
}

function keysConfigError(source: string, message: string): ConfigError {
  return new ConfigError([{ source, key: 'auth.keys_file', message }]);
}
