import { byteText, collectionTypeName, textBytes, type WireStamp } from '@memdb/protocol';
import { Collection, decodeRoot, encodeRoot } from '../../collections/collection.js';
import type { CommandsCall } from '../../collections/executor.js';
import { COLLECTION_VALUE } from '../../model/page.js';
import { isValidExpiry } from '../../model/record.js';
import { type Arguments, integerOf } from './arguments.js';
import type { Database } from './database.js';
import type { ModifyResult } from './plan.js';
import { decodedReply, RedisError } from './reply.js';
import type { RootSeals } from './root-seals.js';

/** The commands by which a collection's root is read at one key and stored at another, so that both share its pages. */

export const Adoption = { refused: 0, done: 1, pulling: 2 } as const;

export interface ReadRoot {
  readonly root: Uint8Array;
  /** The hash of its key, which says where the pages are. */
  readonly hash: number;
  readonly stamp: WireStamp;
  readonly expiresAtMs: number;
  /** What a restricted key must show to adopt the root; undefined for other keys. */
  readonly seal: Uint8Array | undefined;
}

/** The reply to `memdb.root`. It is empty if the key holds no collection. */
export type RootReply = [
  root: Uint8Array | undefined,
  hash: number,
  counter: number,
  node: number,
  expiresAtMs: number,
  seal?: Uint8Array,
];

/** Returns undefined if the key holds no collection. */
export async function readRoot(database: Pick<Database, 'execute'>, key: Uint8Array): Promise<ReadRoot | undefined> {
  const [reply] = await database.execute(key, [[textBytes('memdb.root'), key]], false);
  const [root, hash, counter, node, expiresAtMs, seal] = decodedReply(reply) as RootReply;
  return root && { root, hash, stamp: { counter, node }, expiresAtMs, seal };
}

/**
 * `memdb.root key`. Returns undefined while the round that it is part of has changes without pages. `seals` is set for a
 * restricted key.
 */
export function runRoot({ content, hash }: CommandsCall, seals: RootSeals | undefined): ModifyResult | undefined {
  const { collection, stamp, expiresAtMs } = content;
  if (!(collection instanceof Collection)) return { reply: [] };
  let isWritten = true;
  const root = encodeRoot({ collection, replies: [] }, () => {
    isWritten = false;
    return '';
  });
  if (!isWritten) return undefined;
  const seal = seals === undefined ? [] : [seals.sealOf(textBytes(root))];
  return { reply: [textBytes(root), hash, stamp.counter, stamp.node, Math.floor(expiresAtMs), ...seal] };
}

/** `memdb.adopt key root hash expiresAtMs replaces [seal]`. Replies with an `Adoption`. */
export function runAdopt(
  { content, hash, pages, obtainPages }: CommandsCall,
  [, root, ...rest]: Arguments,
): ModifyResult {
  const [sourceHash, expiresAtMs, replaces] = [0, 1, 2].map((at) => Number(integerOf(rest[at])));
  const { collection } = decodeRoot(byteText(root), pages);
  if (
    collection === undefined ||
    collectionTypeName(collection.type) === undefined ||
    !isValidExpiryOrNone(expiresAtMs)
  )
    throw new RedisError('ERR this is not what memdb.root has returned');
  if (replaces === 0 && content.value !== undefined) return { reply: Adoption.refused };
  if (!obtainPages(hash, root, sourceHash >>> 0)) return { reply: Adoption.pulling };
  return { reply: Adoption.done, next: { value: COLLECTION_VALUE, collection, expiresAtMs } };
}

const isValidExpiryOrNone = (ms: number): boolean => ms === 0 || isValidExpiry(ms);
