import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Children } from '../children.js';

/** The environment of nodes that encrypt their logs with a new key. */
export function encryptingEnvironment(children: Children): Record<string, string> {
  const file = join(children.makeDirectory('encryption'), 'encryption.key');
  writeFileSync(file, randomBytes(32).toString('hex'), { mode: 0o600 });
  return { MEMDB_STORAGE_ENCRYPTION_KEY_FILE: file };
}
