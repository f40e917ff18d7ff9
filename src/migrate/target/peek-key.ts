import { MemDbError } from '@memdb/client';
import { describeSpace } from '@memdb/client/tools';
import type { KeyEntry } from '../entry.js';
import { type KeyAddress, placeOf } from '../key-address.js';
import { withRetries } from './attempt.js';
import { readInOrder } from './read-in-order.js';
import { readString } from './read-key.js';
import type { ReadOptions } from './read-options.js';

/** Tells the spaces of a main store from its other keys, without reading their contents. */

export interface SpaceSize {
  readonly kind: 'size';
  readonly keys: number;
  readonly jobs: number;
  readonly receipts: number;
  readonly indexes: number;
  readonly expiresAtMs: number | undefined;
}

/** A string, a space, or another value. Undefined if the key is absent. */
export type PeekedKey = KeyEntry | SpaceSize | { readonly kind: 'other' } | undefined;

const OTHER = { kind: 'other' } as const;

export async function peekKey(
  { client, timeoutMs }: Pick<ReadOptions, 'client' | 'timeoutMs'>,
  key: Uint8Array,
): Promise<PeekedKey> {
  // A plain read goes first, since a query would make a string serial.
  const plain = await readString(client, key, timeoutMs);
  if (plain !== 'collection') return plain;
  try {
    const facts = await withRetries(() => describeSpace(client, key, { timeoutMs }));
    if (facts === undefined) return undefined;
    const { keys, jobs, receipts, indexes, expiresAt } = facts;
    const expiresAtMs = expiresAt === null ? undefined : Date.parse(expiresAt);
    return { kind: 'size', keys, jobs, receipts, indexes: indexes.length, expiresAtMs };
  } catch (error) {
    if (error instanceof MemDbError && error.code === 'wrong-type') return OTHER;
    throw error;
  }
}

/** Peeks at several keys at a time, and yields them in order. Only database 0 has spaces, so no other is read. */
export function peekKeys(
  options: Pick<ReadOptions, 'client' | 'timeoutMs'>,
  addresses: AsyncIterable<KeyAddress> | Iterable<KeyAddress>,
): AsyncGenerator<readonly [KeyAddress, PeekedKey], void, undefined> {
  async function* reads(): AsyncGenerator<() => Promise<readonly [KeyAddress, PeekedKey]>> {
    for await (const address of addresses) {
      const mayBeSpace = placeOf(address).database === 0 && address.key.length > 0;
      yield async () => [address, mayBeSpace ? await peekKey(options, address.key) : OTHER];
    }
  }
  return readInOrder(reads(), ([, found]) => (found?.kind === 'key' ? found : undefined));
}
