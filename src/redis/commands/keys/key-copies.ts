import { byteText, type KeyChange, type WireStamp } from '@memdb/protocol';
import { type Database, executeOne } from '../core/command-context.js';
import { decodedReply, RedisError } from '../core/reply.js';
import { Adoption, type ReadRoot, readRoot } from './roots.js';

/** Copies in the databases 0 to 15 (docs/design/collections.md#copies). A copy appears whole, in one write of its key. */

/** How often, and after what pause, a copy asks again whether its proposer has pulled the source's pages. */
export const PULL_CHECKS_MAX = 3000;
export const PULL_CHECK_MS = 20;
export const PULL_ERROR =
  "TRYAGAIN the destination's nodes could not fetch the collection in time; the source is unchanged";

export interface Place {
  readonly database: Database;
  readonly key: string;
}

export type NotCopied = 'no-source' | 'destination-exists';
export type Stored = 'stored' | 'destination-exists' | 'pulling';

/** Returns the version of the source that was copied, or why none was. */
export async function copy(source: Place, destination: Place, replaces: boolean): Promise<WireStamp | NotCopied> {
  for (let checks = 0; checks < PULL_CHECKS_MAX; checks++) {
    const { value, collection, expiresAtMs, stamp } = await source.database.get(source.key);
    if (value === undefined) return 'no-source';
    if (collection === undefined)
      return (await storeString(destination, value, expiresAtMs, replaces)) === 'stored' ? stamp : 'destination-exists';
    const read = await readRoot(source.database, source.key);
    if (read === undefined) continue;
    const stored = await storeRoot(destination, read, replaces);
    if (stored !== 'pulling') return stored === 'stored' ? read.stamp : stored;
    await destination.database.pause(PULL_CHECK_MS);
  }
  throw new RedisError(PULL_ERROR);
}

export async function storeRoot({ database, key }: Place, read: ReadRoot, replaces: boolean): Promise<Stored> {
  const numbers = [read.hash, read.expiresAtMs, Number(replaces)].map(String);
  const seal = read.seal === undefined ? [] : [byteText(read.seal)];
  const reply = await executeOne(database, key, ['memdb.adopt', key, byteText(read.root), ...numbers, ...seal], true);
  const adoption = decodedReply(reply);
  return adoption === Adoption.done ? 'stored' : adoption === Adoption.pulling ? 'pulling' : 'destination-exists';
}

export async function storeString(
  { database, key }: Place,
  value: Uint8Array,
  expiresAtMs: number,
  replaces: boolean,
): Promise<Stored> {
  if (replaces) return database.set(key, value, expiresAtMs, true).then(() => 'stored');
  const expiry: KeyChange['expiry'] =
    expiresAtMs === 0 ? { kind: 'never' } : { kind: 'at', ms: expiresAtMs, unlessSet: false, isAbsolute: true };
  const change: KeyChange = { condition: { kind: 'absent' }, effect: { kind: 'put', value }, expiry, tells: 'nothing' };
  return (await database.change(key, change)).applied ? 'stored' : 'destination-exists';
}
