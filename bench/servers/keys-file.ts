import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';

export interface AccessKey {
  readonly keyId: string;
  readonly secret: string;
  /** Its part of a keys file. */
  readonly table: string;
}

export function newKey(role: string, keyId: string, secret: string = randomBytes(32).toString('base64url')): AccessKey {
  return { keyId, secret, table: `[[key]]\nid = "${keyId}"\nrole = "${role}"\nsecret = "${secret}"\n` };
}

export function writeKeysFile(path: string, keys: readonly AccessKey[]): void {
  writeFileSync(path, keys.map(({ table }) => table).join(''), { mode: 0o600 });
}
