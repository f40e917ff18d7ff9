import type { Client } from '@memdb/client';
import { MemDbError } from '@memdb/client';
import { STAGING_PREFIX } from '@memdb/client/tools';
import { counterJumpMaxOf } from '../../cluster/reconfiguration/promotion.js';
import { CLIENT_COUNTER_JUMP_MAX } from '../../model/lamport-clock.js';
import type { Origin } from '../origin.js';
import { withRetries } from './attempt.js';
import type { ReadOptions } from './read-options.js';
import { readTopology } from './room.js';

/** What the old cluster may have given out since its backup: four months of 100,000 stamps a second. */
const RUNNING_MARGIN: number = 2 ** 40;
/** A promotion skips up to 131 node numbers, and new nodes join before the next. */
const FURTHER_NODE_NUMBERS = 200;
const STEPS_IN_FLIGHT = 64;

/** By how much the stamps of a copy pass those of its data. The old cluster went on, and may have been promoted twice. */
export function restoreMarginOf(highestNodeNumber: number): number {
  return (
    RUNNING_MARGIN + counterJumpMaxOf(highestNodeNumber) + counterJumpMaxOf(highestNodeNumber + FURTHER_NODE_NUMBERS)
  );
}

/** The origin of what is read from this cluster now. Its stamp is rounded up, so that two exports of the same data are equal. */
export async function readOrigin(options: ReadOptions): Promise<Origin> {
  const { highestNumber } = await readTopology(options);
  const { client, timeoutMs } = options;
  await withRetries(() => exchangeCounters(client, timeoutMs));
  const highest = (Math.floor(client.session.token / RUNNING_MARGIN) + 1) * RUNNING_MARGIN;
  return { clusterId: client.topology?.clusterId ?? '', stamp: highest + restoreMarginOf(highestNumber) };
}

/** Moves the Lamport clocks of another cluster than the origin past its stamp, so that fencing tokens keep growing. */
export async function raiseStamps(client: Client, origin: Origin, timeoutMs: number): Promise<void> {
  if (client.topology?.clusterId === origin.clusterId) return;
  const { session } = client;
  const ask = (): Promise<unknown> => exchangeCounters(client, timeoutMs);
  const step = (): Promise<unknown> => {
    // A node takes only a counter that is near its own. It passes the counter on to its peers.
    session.observe(session.token + CLIENT_COUNTER_JUMP_MAX / 2);
    return ask();
  };
  for (let steps = STEPS_IN_FLIGHT; session.token <= origin.stamp;) {
    await withRetries(ask);
    const reached = session.token;
    const outcomes = await Promise.allSettled(Array.from({ length: steps }, step));
    if (outcomes.every(({ status }) => status === 'fulfilled')) continue;
    if (steps === 1) await withRetries(ask);
    else {
      // The steps that went to a node which has failed are too far for the next one.
      session.counter = reached;
      steps = Math.floor(steps / 8);
    }
  }
}

/** Sends the session's Lamport counter to a node, and takes that node's. Serial reads of one key all go to the same node. */
function exchangeCounters(client: Client, timeoutMs: number): Promise<unknown> {
  return client.contains(STAGING_PREFIX, { timeoutMs, consistency: 'serial' }).catch((error: unknown) => {
    // A node takes the counter before it checks the rights.
    if (!(error instanceof MemDbError && error.code === 'not-permitted')) throw error;
  });
}
