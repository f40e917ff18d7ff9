import { DATABASES } from '../model/database-prefix.js';
import type { Grants } from '../model/rights.js';

/** Each request of a restricted key is compared with its prefixes, and each of its scripts carries them. */
const PREFIXES_MAX = 128;
const PREFIX_BYTES_MAX = 256;

/** Validates the fields that restrict a key. Each problem goes to `report`, and its field is left out. */
export function readGrants(
  { read, write, databases }: Readonly<Partial<Record<keyof Grants, unknown>>>,
  role: string | undefined,
  report: (message: string) => void,
): Grants {
  if (role !== undefined && role !== 'client' && (read ?? write ?? databases) !== undefined) {
    report(`read, write and databases restrict only keys of role "client", and this one has the role "${role}"`);
    return {};
  }
  return {
    read: readPrefixes('read', read, report),
    write: readPrefixes('write', write, report),
    databases: readDatabases(databases, report),
  };
}

function readPrefixes(field: string, given: unknown, report: (message: string) => void): string[] | undefined {
  if (given === undefined) return undefined;
  if (!Array.isArray(given) || !given.every((prefix) => typeof prefix === 'string'))
    report(`${field} must be a list of prefixes, such as ["shop:"]; "" is everything`);
  else if (given.length > PREFIXES_MAX)
    report(`${field} has ${given.length} prefixes; at most ${PREFIXES_MAX} are allowed`);
  else if (given.some((prefix) => Buffer.byteLength(prefix) > PREFIX_BYTES_MAX))
    report(`a prefix in ${field} has more than ${PREFIX_BYTES_MAX} bytes`);
  // Whoever knows Redis's ACLs writes "shop:*", which as a prefix would match nothing.
  else if (given.some((prefix) => prefix.endsWith('*')))
    report(`${field} takes prefixes, not patterns: leave out the * at the end; "" is everything`);
  else return given;
  return undefined;
}

function readDatabases(given: unknown, report: (message: string) => void): number[] | undefined {
  if (given === undefined) return undefined;
  if (Array.isArray(given) && given.every((number) => Number.isInteger(number) && number >= 0 && number < DATABASES))
    return [...new Set(given)];
  report(`databases must be a list of numbers from 0 to ${DATABASES - 1}, such as [0, 16]`);
  return undefined;
}

/** The lines of a `[[key]]` table that `readGrants` reads back. */
export function formatGrants({ read, write, databases }: Grants): string {
  // A string of JSON is one of TOML, which only wants DEL escaped too.
  const item = (value: string | number): string => JSON.stringify(value).replaceAll('\x7f', '\\u007f');
  const lines = Object.entries({ read, write, databases }).map(([field, values]) =>
    values === undefined ? '' : `${field} = [${values.map(item).join(', ')}]\n`,
  );
  return lines.join('');
}
