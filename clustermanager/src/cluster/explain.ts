import type { Client, OwnerVersion } from '@memdb/client';
import type { z } from 'zod';
import type { explanationSchema } from '../requests/schemas.js';
import type { NodeView } from './node-view.js';
import { showKey, showValue } from './shown-value.js';

type Explanation = z.infer<typeof explanationSchema>;

/** Timeout of each of the up to three reads that explain a key. Short, since a dead replica makes a read use it up. */
const TIMEOUT_MS = 1500;

/** Reports a key's replicas, the version that each holds, and why the newest wins. This triggers read repair. */
export async function explainKey(client: Client, nodes: readonly NodeView[], key: Uint8Array): Promise<Explanation> {
  const { bytes, stamp, expiresAt, owners, ...facts } = await client.explain(key, { timeoutMs: TIMEOUT_MS });
  return {
    ...showKey(key),
    ...facts,
    found: bytes !== undefined,
    ...showValue(bytes),
    expiresAt: bytes && (expiresAt?.toISOString() ?? null),
    stamp,
    replicas: owners.map((owner) => describeReplica(owner, nodes)),
  };
}

function describeReplica(owner: OwnerVersion, nodes: readonly NodeView[]): Explanation['replicas'][0] {
  const { node, place, holds, stamp, bytes, error, consensus } = owner;
  return {
    node,
    place,
    holds,
    state: nodes.find(({ number }) => number === node)?.state ?? 'unreachable',
    found: stamp && bytes !== undefined,
    stamp,
    writtenBy: stamp?.node === 0 ? undefined : stamp?.node,
    ...showValue(bytes),
    consensus: consensus && { ...consensus, accepted: consensus.accepted ?? null },
    error: error?.message,
  };
}
