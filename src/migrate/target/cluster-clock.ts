import type { Client } from '@memdb/client';
import { readClusterClock } from '../../provisioning/node-statuses.js';
import type { ReadOptions } from './read-options.js';

const clocks: WeakMap<Client, Promise<() => number>> = new WeakMap();

/** The time of the nodes, in Unix milliseconds. They are asked once, and only when it is needed, since that waits for a dead node. */
export async function clusterNowMs(options: ReadOptions): Promise<number> {
  const { client } = options;
  const clock = clocks.getOrInsertComputed(client, () => readClusterClock(client, options));
  return (await clock)();
}
