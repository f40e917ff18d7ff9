import type { Client, CompareAndSetResult } from '@memdb/client';
import { type KeyPlace, runOnKey, storedKeyOf } from '@memdb/client/tools';
import { byteText, type CollectionTypeName } from '@memdb/protocol';
import type { z } from 'zod';
import type { explanationSchema, GivenExpiry } from '../requests/schemas.js';
import { explainKey } from './explain.js';
import type { NodeView } from './node-view.js';
import { Owners } from './owners.js';
import { showValue } from './shown-value.js';

/** The admin routes' operations on a key inside an atomic database or a space, which only Redis commands reach. */

/** The key's content, with the replicas of its database or space. */
export async function explainAtomicKey(
  client: Client,
  nodes: readonly NodeView[],
  place: KeyPlace,
): Promise<z.infer<typeof explanationSchema>> {
  const reads = ['type', 'pexpiretime', 'mget'].map((command) => [command, place.name]);
  const [root, replies] = await Promise.all([
    explainKey(client, nodes, storedKeyOf(place)),
    runOnKey(client, place, reads, false),
  ]);
  const [{ status: type }, expiresAtMs, [value]] = replies as [{ status: string }, number, [Uint8Array | null]];
  const { application, storeDatabase } = new Owners(nodes).storeOf(place);
  const database =
    application === undefined
      ? `Atomic database ${place.database}`
      : `Database ${storeDatabase} of ${application}'s Redis store`;
  const found = type !== 'none';
  const { key, hash, partition, epoch, stamp, agreed, isSerial, replicas } = root;
  return {
    ...{ key, hash, partition, epoch, stamp, agreed, isSerial, replicas, found },
    ...showValue(value ?? undefined),
    collection: found && type !== 'string' ? (type as CollectionTypeName) : undefined,
    expiresAt: expiresAtMs > 0 ? new Date(expiresAtMs).toISOString() : found ? null : undefined,
    why: `${place.space === undefined ? database : 'Its space'} is stored as one key. ${root.why}`,
  };
}

export async function setAtomicKey(
  client: Client,
  place: KeyPlace,
  value: Uint8Array,
  expiry: GivenExpiry,
): Promise<void> {
  await runOnKey(client, place, [['set', place.name, value, ...expiryWords(expiry)]], true);
}

export async function compareAndSetAtomicKey(
  client: Client,
  place: KeyPlace,
  { expected, next }: { readonly expected: Uint8Array | undefined; readonly next: Uint8Array | undefined },
  expiry: GivenExpiry,
): Promise<Omit<CompareAndSetResult, 'actual'>> {
  const { name } = place;
  const condition = expected === undefined ? ['nx'] : ['ifeq', expected];
  const deletion = expected === undefined ? [] : [['delifeq', name, expected]];
  const writes = next === undefined ? deletion : [['set', name, next, ...condition, ...expiryWords(expiry)]];
  const replies = await runOnKey(client, place, [['get', name], ...writes, ['memdb.versions', name]], true);
  const before = (replies[0] as Uint8Array | null) ?? undefined;
  const applied = (before && byteText(before)) === (expected && byteText(expected));
  const [counter] = replies.at(-1) as [number];
  return { applied, actualBytes: applied ? undefined : before, stamp: { counter, node: 0 } };
}

function expiryWords({ ttlMs, keepExpiry }: GivenExpiry): (string | number)[] {
  if (keepExpiry === true) return ['keepttl'];
  return ttlMs === undefined ? [] : ['px', ttlMs];
}
