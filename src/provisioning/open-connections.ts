import type { OpenConnection } from '@memdb/client/tools';
import type { RegistryOptions, RegistryView } from './application-registry.js';

/** A node that hangs must not hold up the end of a secret for long. */
const TIMEOUT_MS = 3000;

/** The connections of the nodes that have answered for `view`. `missing` are the nodes that have not told theirs. */
export async function readConnections(
  { byNode, absent }: RegistryView,
  { client }: RegistryOptions,
): Promise<{ connections: OpenConnection[]; missing: number[] }> {
  const nodes = [...byNode.keys()];
  const answers = await Promise.allSettled(
    nodes.map((node) => client.admin.connections(node, { timeoutMs: TIMEOUT_MS })),
  );
  return {
    connections: answers.flatMap((answer, at) =>
      answer.status === 'fulfilled' ? answer.value.map((one) => ({ ...one, node: nodes[at] })) : [],
    ),
    missing: [...absent, ...nodes.filter((_, at) => answers[at].status === 'rejected')],
  };
}
