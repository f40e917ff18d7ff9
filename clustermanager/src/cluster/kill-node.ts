import { type Client, MemDbError, type NodeEvent } from '@memdb/client';
import type { z } from 'zod';
import { KILL_DETECTION_POLL_MS, KILL_DETECTION_TIMEOUT_MS } from '../limits.js';
import type { World } from '../platform/world.js';
import type { killedSchema } from '../requests/schemas.js';
import { statusSchema } from './node-report.js';
import type { NodeView } from './node-view.js';

type KillResult = z.infer<typeof killedSchema>;

/** Timeout for asking a peer whether it noticed a killed node. Short, so as not to distort the measured delay. */
const STATUS_QUERY_TIMEOUT_MS = 400;

/**
 * Ends a node's process. Then waits, up to `KILL_DETECTION_TIMEOUT_MS`, until it is down and all other nodes have
 * noticed.
 */
export async function killNode(
  client: Client,
  world: World,
  target: NodeView,
  others: readonly NodeView[],
  graceful: boolean,
): Promise<KillResult> {
  const requestedAtMs = world.wallMs();
  const startedMs = world.monotonicMs();
  const elapsed = (): number => Math.round(world.monotonicMs() - startedMs);
  let endedAfterMs: number | null = null;
  const onNode = ({ node, state }: NodeEvent): void => {
    if (node === target.number && state === 'down') endedAfterMs ??= elapsed();
  };
  client.on('node', onNode);
  try {
    await client.admin.kill(target.number, { graceful });
  } catch (error) {
    // A lost connection is no failure: the node ended before it could answer.
    if (!(error instanceof MemDbError) || error.code !== 'connection-lost') {
      client.off('node', onNode);
      throw isUnresponsive(target) && error instanceof MemDbError ? unreachableNodeError(target, error) : error;
    }
  }
  let noticedAfterMs: number | null = null;
  let noticedBy: number[] = [];
  while (elapsed() < KILL_DETECTION_TIMEOUT_MS) {
    const missing = await Promise.all(others.map((other) => reportsUnreachable(client, other.number, target.number)));
    noticedBy = others.filter((_, index) => missing[index]).map(({ number }) => number);
    if (noticedBy.length > 0) noticedAfterMs ??= elapsed();
    if (endedAfterMs !== null && noticedBy.length === others.length) break;
    await new Promise<void>((resolve) => void world.after(KILL_DETECTION_POLL_MS, resolve));
  }
  client.off('node', onNode);
  const { number: node, id } = target;
  return { node, id, graceful, requestedAtMs, endedAfterMs, noticedAfterMs, noticedBy };
}

export function isUnresponsive({ state }: NodeView): boolean {
  return state === 'dead' || state === 'unreachable' || state === 'suspect';
}

/** The error for a failed kill of an unreachable node. It says why this node is unreachable, which `cause` may not. */
function unreachableNodeError({ number, address, state, reason }: NodeView, cause: MemDbError): MemDbError {
  const because = reason === undefined ? '' : ` ${reason}`;
  return new MemDbError(cause.code, `Node ${number} (${address}) is ${state}: it cannot be asked to end.${because}`, {
    outcome: cause.outcome,
    retryable: cause.retryable,
    node: number,
    cause,
  });
}

/** Whether node `asked` reports node `number` as unreachable. */
async function reportsUnreachable(client: Client, asked: number, number: number): Promise<boolean> {
  try {
    const { members } = statusSchema.parse(await client.admin.status(asked, { timeoutMs: STATUS_QUERY_TIMEOUT_MS }));
    return members.some((member) => member.number === number && !member.reachable);
  } catch {
    return false;
  }
}
