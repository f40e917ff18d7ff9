import { createHash } from 'node:crypto';
import { type KeysReport, MemDbError, parseSecret } from '@memdb/protocol';
import { parse as parseToml, TomlError } from 'smol-toml';
import { type DatabaseRange, describeDatabases } from '../model/database-range.js';
import { type Grants, Rights, rangeOf } from '../model/rights.js';
import { isSameSecret } from '../model/same-secret.js';
import type { Random } from '../ports/random.js';
import { ConfigError, type ConfigProblem } from './config-error.js';
import { formatGrants, GRANT_ENTRIES, readGrants } from './grants.js';

/** The kind of caller that an access key admits. One of role `apps` admits nobody: the secrets of applications derive from it. */
export type KeyRole = 'client' | 'node' | 'admin' | 'viewer' | 'apps';
export const keyRoles: readonly KeyRole[] = ['client', 'node', 'admin', 'viewer', 'apps'];

/** An access key. Both sides of a connection hold it; it never crosses the wire. */
export interface SharedKey {
  readonly id: string;
  readonly role: KeyRole;
  readonly secret: Uint8Array;
  /** Set for a client key that may not do everything. */
  readonly rights?: Rights | undefined;
}

const secretBytes = 32;
/** Valid key ids. They are short and URL-safe, since the handshake sends an 8-bit length and URLs contain them. */
export const keyIdPattern: RegExp = /^[A-Za-z0-9._-]{1,64}$/;
/** Maximum number of keys in a keys file. It only catches mistakes: rotation needs two or three keys per role. */
const keysMax = 256;

/**
 * The keys a node accepts and uses. Several ids per role are valid at once, so that keys can be rotated: add the
 * new one to every node's file, move its users over, then remove the old one.
 */
export class KeyRing {
  #keys: readonly SharedKey[];

  constructor(keys: readonly SharedKey[]) {
    this.#keys = keys;
  }

  /** The secret of the key with this role and id; undefined if there is no such key, or it was revoked. */
  secret(role: KeyRole, id: string): Uint8Array | undefined {
    return this.#keys.find((key) => key.role === role && key.id === id)?.secret;
  }

  /** The rights of whoever connects in the role `client` with this id; undefined if that key may do everything. */
  rights(id: string): Rights | undefined {
    const client = this.#keys.find((key) => key.role === 'client' && key.id === id);
    return client === undefined ? Rights.ofViewer(id) : client.rights;
  }

  /** What a node's status says about its keys, so that nodes with different files can be named. */
  report(): KeysReport {
    const digest = createHash('sha256').update(this.#keys.map(formatKey).sort().join('')).digest('hex').slice(0, 16);
    return { digest };
  }

  /** The key to use for outgoing connections in a role: the first key of that role in the keys file. */
  preferred(role: KeyRole): SharedKey | undefined {
    return this.#keys.find((key) => key.role === role);
  }

  /** All keys of a role, the preferred one first. */
  all(role: KeyRole): readonly SharedKey[] {
    return this.#keys.filter((key) => key.role === role);
  }

  /** Replaces the keys in place, so that all users of this ring see the new ones. */
  replaceWith(other: KeyRing): void {
    this.#keys = other.#keys;
  }

  /** Ids by role, without secrets, for logs. */
  describe(): string {
    return this.#keys.map((key) => `${key.role}:${key.id}`).join(', ');
  }
}

export function formatSecret(secret: Uint8Array): string {
  return Buffer.from(secret).toString('base64url');
}

/**
 * Reads a keys file: `[[key]]` tables of `id`, `role` and `secret`, and for a client key its rights.
 *
 * @throws ConfigError with everything that is wrong; secrets are never part of a message.
 */
export function parseKeys(fileName: string, text: string): KeyRing {
  const problems: ConfigProblem[] = [];
  const report = (message: string): void => {
    problems.push({ source: fileName, key: 'auth.keys_file', message });
  };
  const keys: SharedKey[] = [];
  for (const [index, entry] of parseKeyTables(text, report).entries()) {
    const key = readKey(entry, `key ${index + 1}`, report);
    if (key === undefined) continue;
    if (keys.some((other) => other.role === key.role && other.id === key.id)) {
      report(`key ${index + 1}: the id "${key.id}" appears twice for role "${key.role}"`);
    }
    if (key.role === 'apps' && keys.some(({ role }) => role === 'apps'))
      report(
        `key ${index + 1}: only one key can have the role "apps"; memdb app rotate changes the secret of an application`,
      );
    // Both connect to a node in the role `client`, where the id alone tells them apart.
    const rival = key.role === 'client' ? 'viewer' : key.role === 'viewer' ? 'client' : undefined;
    if (keys.some((other) => other.role === rival && other.id === key.id)) {
      report(`key ${index + 1}: a client key and a viewer key both have the id "${key.id}"; rename one`);
    }
    const conflict = keys.map((other) => conflictOfRanges(key, other)).find(Boolean);
    if (conflict !== undefined) report(`key ${index + 1}: ${conflict}`);
    keys.push(key);
  }
  if (problems.length > 0) throw new ConfigError(problems);
  return new KeyRing(keys);
}

/** The access keys of a file that are valid by themselves, even if a node would refuse the file as a whole. */
export function parseValidKeys(text: string): KeyRing {
  const ignore = (): void => {};
  const tables = text.split(/^(?=\s*\[)/m).flatMap((table) => parseKeyTables(table, ignore));
  return new KeyRing(tables.flatMap((table) => readKey(table, '', ignore) ?? []));
}

/** Why two keys cannot both have their `atomic_from`. */
function conflictOfRanges(key: SharedKey, other: SharedKey): string | undefined {
  const [own, others] = [rangeOf(key.rights), rangeOf(other.rights)];
  if (key.role !== 'client' || other.role !== 'client' || own.equals(others)) return undefined;
  if (isSameSecret(key.secret, other.secret))
    return `"${key.id}" has the secret of "${other.id}", and the password must tell their databases apart; make a key with memdb keygen`;
  if (own.isAll || others.isAll || !own.overlaps(others)) return undefined;
  const text = ({ first, count }: DatabaseRange): string => describeDatabases(first, count);
  return `"${key.id}" has ${text(own)}, and "${other.id}" ${text(others)}; give both the same atomic_from and atomic_count, or ranges that do not overlap`;
}

function parseKeyTables(text: string, report: (message: string) => void): readonly unknown[] {
  let document: Record<string, unknown>;
  try {
    document = parseToml(text);
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    // The parser's message quotes the file, which holds secrets: only the position is reported.
    report(`line ${error.line}, column ${error.column}: not valid TOML`);
    return [];
  }
  const unknown = Object.keys(document).filter((name) => name !== 'key');
  if (unknown.length > 0) report(`unknown entry ${unknown.join(', ')}: the file holds [[key]] tables only`);
  const entries = document.key;
  if (!Array.isArray(entries) || entries.length === 0) {
    report('holds no [[key]] table; make one with: memdb keygen --role node');
    return [];
  }
  if (entries.length > keysMax) {
    report(`holds ${entries.length} keys; at most ${keysMax} are allowed`);
    return [];
  }
  return entries;
}

function readKey(entry: unknown, place: string, report: (message: string) => void): SharedKey | undefined {
  if (typeof entry !== 'object' || entry === null) {
    report(`${place}: is not a table`);
    return undefined;
  }
  const { id: idText, role: roleName, secret: secretText, ...rest } = entry as Record<string, unknown>;
  const id = typeof idText === 'string' ? idText.trim() : undefined;
  for (const name of Object.keys(rest).filter((one) => !Object.hasOwn(GRANT_ENTRIES, one)))
    report(
      `${place}: unknown entry ${name}; a key has id, role and secret, and a client key may have ${Object.keys(GRANT_ENTRIES).join(', ')}`,
    );
  const role = keyRoles.find((candidate) => candidate === String(roleName).trim().toLowerCase());
  if (role === undefined) report(`${place}: role must be one of ${keyRoles.map((name) => `"${name}"`).join(', ')}`);
  const validId = id !== undefined && keyIdPattern.test(id);
  if (!validId) report(`${place}: id must be 1 to 64 letters, digits, ".", "_" or "-"`);
  const secret = typeof secretText === 'string' ? readSecret(secretText) : undefined;
  if (secret === undefined) {
    report(`${place}: secret must be ${secretBytes} bytes in base64url (43 characters), as memdb keygen prints it`);
  }
  const given = Object.fromEntries(Object.entries(GRANT_ENTRIES).map(([name, field]) => [field, rest[name]]));
  const grants = readGrants(given, role, (message) => report(`${place}: ${message}`));
  return validId && role !== undefined && secret !== undefined ? withGrants({ id, role, secret }, grants) : undefined;
}

/** The key, restricted to `grants` unless those allow everything. */
export function withGrants(key: SharedKey, grants: Grants): SharedKey {
  const rights = Rights.of(key.id, grants);
  return rights === undefined ? key : { ...key, rights };
}

/** Decodes a secret from a file. Returns undefined if it is invalid; the caller reports its position. */
export function readSecret(text: string): Uint8Array | undefined {
  try {
    return parseSecret(text);
  } catch (error) {
    if (error instanceof MemDbError) return undefined;
    throw error;
  }
}

/** Formats an access key as a `[[key]]` TOML table, which `parseKeys` reads back. */
export function formatKey(key: SharedKey): string {
  const grants = formatGrants(key.rights?.grants ?? {});
  return `[[key]]\nid = "${key.id}"\nrole = "${key.role}"\nsecret = "${formatSecret(key.secret)}"\n${grants}`;
}

/** A new access key from `random`; without an id it is named after its role and four random hexadecimal digits. */
export function generateKey(role: KeyRole, id: string | undefined, random: Random): SharedKey {
  const secret = new Uint8Array(secretBytes);
  random.fill(secret);
  const suffix = (random.uint32() & 0xffff).toString(16).padStart(4, '0');
  return { id: id ?? `${role}-${suffix}`, role, secret };
}
