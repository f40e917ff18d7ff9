import type { Client } from '@memdb/client';

/** What the status of a node says about the others. */
export interface PeerStatus {
  readonly number: number;
  readonly members?: readonly { readonly number: number; readonly reachable?: boolean }[];
  readonly fenced?: readonly number[];
}

export function isMissedBy({ members = [], fenced = [] }: PeerStatus, node: number): boolean {
  return fenced.includes(node) || members.some(({ number, reachable }) => number === node && reachable === false);
}

/**
 * The statuses of those of these nodes that answer, in their order. It does not wait for a node that a promotion has given up, or
 * that most of them cannot reach. The word of fewer does not count, since they may be the ones that are cut off.
 */
export async function readStatuses<Status>(
  client: Client,
  nodes: readonly number[],
  timeoutMs: number,
): Promise<{ statuses: (Status & PeerStatus)[]; errors: unknown[] }> {
  const answers = new Map<number, Status & PeerStatus>();
  const errors: unknown[] = [];
  const awaited = new Map(nodes.map((node) => [node, new AbortController()]));
  const isDead = (node: number): boolean => {
    const witnesses = [...answers.values()].filter((status) => isMissedBy(status, node));
    return witnesses.length > nodes.length / 2 || witnesses.some(({ fenced }) => fenced?.includes(node));
  };
  const ask = async ([node, { signal }]: [number, AbortController]): Promise<void> => {
    try {
      answers.set(node, (await client.admin.status(node, { timeoutMs, signal })) as Status & PeerStatus);
    } catch (error) {
      errors.push(error);
    }
    awaited.delete(node);
    if ([...awaited.keys()].every(isDead)) for (const request of awaited.values()) request.abort();
  };
  await Promise.all([...awaited].map(ask));
  return { statuses: nodes.map((node) => answers.get(node)).filter((status) => status !== undefined), errors };
}

/** A clock that shows the time of most nodes, by which values expire. It is this machine's if no node answers. */
export async function readClusterClock(
  client: Client,
  { timeoutMs, nowMs }: { readonly timeoutMs: number; readonly nowMs: () => number },
): Promise<() => number> {
  const ask = async (nodes: readonly { readonly number: number }[]) =>
    (
      await readStatuses<{ readonly wallMs: number }>(
        client,
        nodes.map(({ number }) => number),
        timeoutMs,
      )
    ).statuses;
  // The first answers may have aged while a dead node was awaited.
  const statuses = await ask(await ask(client.topology?.nodes ?? []));
  const times = statuses.map(({ wallMs }) => wallMs).sort((one, other) => one - other);
  const offsetMs = times.length === 0 ? 0 : times[(times.length - 1) >> 1] - nowMs();
  return () => nowMs() + offsetMs;
}
