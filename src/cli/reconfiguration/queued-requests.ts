import type { Client, ClusterChange, ClusterTopology } from '@memdb/client';
import { MemDbError } from '@memdb/protocol';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { fetchNodeReports, type NodeReports } from '../cluster/nodes.js';
import { type CliContext, confirm } from '../context/cli-context.js';

/**
 * Interval between polls for cancelled requests to disappear. Polling has to outlast the five seconds after which a
 * request that one node forwarded to another expires.
 */
const POLL_MS = 500;
const POLLS_MAX = 20;

/** The queued reconfigurations, including joins, without duplicates. */
export function queuedReconfigurations(reports: NodeReports): ClusterChange[] {
  const waiting = [...reports.values()].flatMap((report) => report?.waiting ?? []);
  return [...new Map(waiting.map((change) => [reconfigurationName(change), change])).values()];
}

/** After confirmation, cancels the queued reconfigurations on all nodes. Returns their names, or '' for none. */
export async function cancelQueuedReconfigurations(
  context: CliContext,
  client: Client,
  topology: ClusterTopology,
  yes: boolean,
): Promise<string> {
  let names = '';
  for (let polls = 0; polls < POLLS_MAX; polls++) {
    const reports = await fetchNodeReports(client, topology);
    const waiting = queuedReconfigurations(reports).filter(isRequestedByOperator);
    if (waiting.length === 0) return names;
    if (names === '') {
      names = waiting.map(reconfigurationName).join(', ');
      await confirm(`Forget what waits to begin (${names})?`, yes, context);
    }
    for (const [node, report] of reports) {
      if (report?.waiting.some(isRequestedByOperator) === true) await sendToNode(client, node, { kind: 'abort' });
    }
    await context.io.pause(POLL_MS);
  }
  throw new CliError('change-waits', ExitCode.failed, `${names} still waits: another client keeps requesting it`);
}

/** Sends `change` to each node that holds a conflicting queued request, so that the latest request wins. */
export async function supersedeQueuedRequests(
  client: Client,
  topology: ClusterTopology,
  change: ClusterChange,
): Promise<void> {
  for (const [node, report] of await fetchNodeReports(client, topology)) {
    const isOverruled = report?.waiting.some(
      (other) =>
        conflictKeyOf(other) === conflictKeyOf(change) && reconfigurationName(other) !== reconfigurationName(change),
    );
    if (isOverruled === true) await sendToNode(client, node, change);
  }
}

/**
 * Sends a reconfiguration request to one node, to replace its queued request. Errors are ignored: a node that refuses,
 * or has exited, has no request to replace.
 */
async function sendToNode(client: Client, node: number, change: ClusterChange): Promise<void> {
  try {
    await client.admin.change(change, { node });
  } catch (error) {
    if (!(error instanceof MemDbError)) throw error;
  }
}

function isRequestedByOperator({ kind }: ClusterChange): boolean {
  return kind !== 'join';
}

function conflictKeyOf(change: ClusterChange): string {
  return 'node' in change
    ? `${/^(leave|remove|replace)$/.test(change.kind) ? 'go' : change.kind} ${change.node}`
    : change.kind;
}

/** A reconfiguration as it is written on the command line: `remove 3`. */
export function reconfigurationName(
  change: ClusterChange | NonNullable<ClusterTopology['pending']>['changes'][number],
): string {
  switch (change.kind) {
    case 'join':
      return `join ${'node' in change ? change.node : change.record.address}`;
    case 'replicate':
      return `replicate ${change.replicationFactor}`;
    case 'weigh':
      return `weigh ${change.node} ${change.weight}`;
    case 'set':
      return `setting ${change.name}`;
    default:
      return 'node' in change ? `${change.kind} ${change.node}` : change.kind;
  }
}
