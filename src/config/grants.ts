import { DATABASES, PARTITIONED_DATABASES } from '../model/database-prefix.js';
import { ATOMIC_COUNT_MAX, type Grants } from '../model/rights.js';

/** Each request of a restricted key is compared with its prefixes, and each of its scripts carries them. */
const PREFIXES_MAX = 128;
const PREFIX_BYTES_MAX = 256;

/** The entries of a `[[key]]` table that restrict a key. */
export const GRANT_ENTRIES: Readonly<Record<string, keyof Grants>> = {
  read: 'read',
  write: 'write',
  databases: 'databases',
  atomic_from: 'atomicFrom',
  atomic_count: 'atomicCount',
  flush: 'flush',
};

type GivenGrants = Readonly<Partial<Record<keyof Grants, unknown>>>;

/** Validates the fields that restrict a key. Each problem goes to `report`, and its field is left out. */
export function readGrants(given: GivenGrants, role: string | undefined, report: (message: string) => void): Grants {
  const { read, write, databases, flush } = given;
  const [named] = Object.entries(GRANT_ENTRIES).find(([, field]) => given[field] !== undefined) ?? [];
  if (role !== undefined && role !== 'client' && named !== undefined) {
    report(`${named} restricts only keys of role "client", and this one has the role "${role}"`);
    return {};
  }
  if (flush !== undefined && typeof flush !== 'boolean') report('flush must be true or false, without quotes');
  return {
    read: readPrefixes('read', read, report),
    write: readPrefixes('write', write, report),
    databases: readDatabases(databases, report),
    ...readRange(given, report),
    ...(flush === false && { flush }),
  };
}

function readRange({ atomicFrom, atomicCount, databases }: GivenGrants, report: (message: string) => void): Grants {
  const count = atomicCount ?? ATOMIC_COUNT_MAX;
  if (atomicFrom === undefined) {
    if (atomicCount !== undefined) report('atomic_count needs atomic_from, the first of those databases');
  } else if (!isBetween(atomicFrom, PARTITIONED_DATABASES, DATABASES - 1))
    report(`atomic_from must be the number of an atomic database, from ${PARTITIONED_DATABASES} to ${DATABASES - 1}`);
  else if (!isBetween(count, 1, ATOMIC_COUNT_MAX))
    report(`atomic_count must be a number from 1 to ${ATOMIC_COUNT_MAX}`);
  else if (atomicFrom + count > DATABASES)
    report(
      `${count} databases from ${atomicFrom} on go beyond the last one, ${DATABASES - 1}: lower atomic_from, or set atomic_count to at most ${DATABASES - atomicFrom}`,
    );
  else if (databases !== undefined)
    report(
      'a key with atomic_from reaches only those databases: leave out databases, and give it fewer with atomic_count',
    );
  else return { atomicFrom, ...(count !== ATOMIC_COUNT_MAX && { atomicCount: count }) };
  return {};
}

function isBetween(given: unknown, lowest: number, highest: number): given is number {
  return typeof given === 'number' && Number.isInteger(given) && given >= lowest && given <= highest;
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
  if (Array.isArray(given) && given.every((number) => isBetween(number, 0, DATABASES - 1))) return [...new Set(given)];
  report(`databases must be a list of numbers from 0 to ${DATABASES - 1}, such as [0, 16]`);
  return undefined;
}

/** The lines of a `[[key]]` table that `readGrants` reads back. */
export function formatGrants(grants: Grants): string {
  // A string of JSON is one of TOML, which only wants DEL escaped too.
  const item = (value: string | number | boolean): string => JSON.stringify(value).replaceAll('\x7f', '\\u007f');
  const lines = Object.entries(GRANT_ENTRIES).map(([entry, field]) => {
    const value = grants[field];
    if (value === undefined) return '';
    return `${entry} = ${typeof value === 'object' ? `[${value.map(item).join(', ')}]` : item(value)}\n`;
  });
  return lines.join('');
}
