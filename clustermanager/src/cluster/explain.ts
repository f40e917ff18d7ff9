import { type Client, type OwnerVersion, previewCollection } from '@memdb/client';
import type { z } from 'zod';
import type { explanationSchema } from '../requests/schemas.js';
import type { NodeView } from './node-view.js';
import { markLock, type ShownValue, showKey, showValue } from './shown-value.js';

type Explanation = z.infer<typeof explanationSchema>;

/** Timeout of each of the up to three reads that explain a key. Short, since a dead replica makes a read use it up. */
const TIMEOUT_MS = 1500;
const SHOWN_ELEMENT_BYTES_MAX = 256;

/** Reports a key's replicas, the version that each holds, and why the newest wins. This triggers read repair. */
export async function explainKey(client: Client, nodes: readonly NodeView[], key: Uint8Array): Promise<Explanation> {
  const { bytes, stamp, expiresAt, owners, ...facts } = await client.explain(key, { timeoutMs: TIMEOUT_MS });
  const found = bytes !== undefined || facts.collection !== undefined;
  return {
    ...showKey(key),
    ...facts,
    found,
    ...showValue(bytes),
    ...markLock(key, bytes),
    preview: facts.collection && (await previewOf(client, key, facts.collection)),
    expiresAt: found ? (expiresAt?.toISOString() ?? null) : undefined,
    stamp,
    replicas: owners.map((owner) => describeReplica(owner, nodes)),
  };
}

/** The size and first elements of a collection; undefined if the key has lost its collection of this type meanwhile. */
async function previewOf(client: Client, key: Uint8Array, type: string): Promise<Explanation['preview']> {
  const preview = await previewCollection(client, key, { timeoutMs: TIMEOUT_MS });
  if (preview?.type !== type) return undefined;
  const show = (bytes: Uint8Array): ShownValue => showValue(bytes.subarray(0, SHOWN_ELEMENT_BYTES_MAX), bytes.length);
  const elements = preview.elements.map(({ field, value, score }) => ({
    field: field && show(field),
    value: show(value),
    score,
  }));
  return { size: preview.size, elements, readMore: preview.readMore };
}

function describeReplica(owner: OwnerVersion, nodes: readonly NodeView[]): Explanation['replicas'][0] {
  const { node, place, holds, stamp, bytes, collection, error, consensus } = owner;
  return {
    node,
    place,
    holds,
    state: nodes.find(({ number }) => number === node)?.state ?? 'unreachable',
    found: stamp && (bytes !== undefined || collection !== undefined),
    stamp,
    writtenBy: stamp?.node === 0 ? undefined : stamp?.node,
    ...showValue(bytes),
    collection,
    consensus: consensus && { ...consensus, accepted: consensus.accepted ?? null },
    error: error?.message,
  };
}
