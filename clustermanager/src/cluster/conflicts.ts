import { type Client, type Conflict, type ConflictVersion, MemDbError } from '@memdb/client';
import type { z } from 'zod';
import type { conflictsSchema } from '../requests/schemas.js';
import { isServing } from './health.js';
import type { NodeView } from './node-view.js';
import { showKey, showValue } from './shown-value.js';

type Conflicts = z.infer<typeof conflictsSchema>;

const TIMEOUT_MS = 1500;

/**
 * The recent conflicts (writes that lost to a concurrent one) of all nodes that answer, newest first. `sinceMs` is the
 * time from which the list is complete.
 */
export async function listConflicts(client: Client, nodes: readonly NodeView[]): Promise<Conflicts> {
  const serving = nodes.filter(isServing);
  const lists = await Promise.all(
    serving.map(async ({ number }) => {
      try {
        return { number, ...(await client.admin.conflicts(number, { timeoutMs: TIMEOUT_MS })) };
      } catch (error) {
        if (!(error instanceof MemDbError)) throw error;
        return undefined;
      }
    }),
  );
  const responses = lists.filter((list) => list !== undefined);
  const since = responses.flatMap(({ sinceMs }) => (sinceMs === undefined ? [] : [sinceMs]));
  const found = responses.flatMap(({ number, conflicts }) => conflicts.map((conflict) => ({ conflict, number })));
  found.sort((a, b) => b.conflict.atMs - a.conflict.atMs);
  return {
    sinceMs: since.length === 0 ? null : Math.max(...since),
    toldBy: responses.map(({ number }) => number),
    total: serving.reduce((sum, { metrics }) => sum + (metrics?.counters.conflicts_total ?? 0), 0),
    conflicts: found.map(({ conflict, number }) => describeConflict(conflict, number)),
  };
}

function describeConflict({ atMs, key, winner, loser }: Conflict, seenBy: number): Conflicts['conflicts'][0] {
  return { atMs, seenBy, ...showKey(key), winner: versionOf(winner), loser: versionOf(loser) };
}

function versionOf({ stamp, value, valueBytes }: ConflictVersion): Conflicts['conflicts'][0]['winner'] {
  return { ...showValue(value, valueBytes), found: value !== undefined, stamp: { ...stamp } };
}
