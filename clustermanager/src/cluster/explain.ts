import type { Client, OwnerConsensus, OwnerVersion } from '@memdb/client';
import type { z } from 'zod';
import type { explanationSchema } from '../api/schemas.js';
import type { NodeView } from './node-view.js';
import { showKey, showValue } from './shown-value.js';

type Explanation = z.infer<typeof explanationSchema>;

/** Timeout of each of up to three attempts. It is short, since a replica that is down never answers. */
const TIMEOUT_MS = 1500;

/** Where a key is, which version each owner holds, and why the newest wins; reading repairs what is stale. */
export async function explainKey(client: Client, nodes: readonly NodeView[], key: Uint8Array): Promise<Explanation> {
  const { bytes, stamp, expiresAt, owners, ...facts } = await client.explain(key, { timeoutMs: TIMEOUT_MS });
  const replica = ({
    node,
    place,
    holds,
    stamp: own,
    bytes: value,
    error,
    consensus,
  }: OwnerVersion): Explanation['replicas'][0] => ({
    ...{ node, place, holds, state: nodes.find(({ number }) => number === node)?.state ?? 'unreachable' },
    ...(own === undefined ? {} : { found: value !== undefined, stamp: { ...own } }),
    ...(own === undefined || own.node === 0 ? {} : { writtenBy: own.node }),
    ...showValue(value),
    ...(consensus === undefined ? {} : { consensus: describeConsensus(consensus) }),
    ...(error === undefined ? {} : { error: error.message }),
  });
  return {
    ...showKey(key),
    ...facts,
    found: bytes !== undefined,
    ...showValue(bytes),
    ...(bytes === undefined ? {} : { expiresAt: expiresAt?.toISOString() ?? null }),
    stamp: { ...stamp },
    replicas: owners.map(replica),
  };
}

function describeConsensus({ promised, accepted, isVote }: OwnerConsensus): Explanation['replicas'][0]['consensus'] {
  return { promised: { ...promised }, accepted: accepted === undefined ? null : { ...accepted }, isVote };
}
