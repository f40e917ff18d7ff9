import type { Context } from '../context.js';
import { Distance } from '../distance.js';
import { atFixedRate, Calls } from '../generators/fixed-rate.js';
import { openRedisOfMemdb, POOL_SIZE } from '../generators/zone-clients.js';
import { type MemdbPeer, withMemdb } from '../peers/memdb.js';
import { buildSyncLibrary } from '../saboteur.js';

/** So long that the rest of a command's time hardly counts. */
const [ROUND_TRIP_MS, SYNC_MS] = [20, 50];
const CALLS_PER_SECOND = 300;
const [WARM_SECONDS, SECONDS] = [6, 8];
const THREE_NODES = { durability: 'sync', nodes: 3, profileDirectory: undefined } as const;

export async function countRoundTrips(context: Context): Promise<void> {
  const distance = new Distance(context.children, ROUND_TRIP_MS);
  await withMemdb(context.children, { ...THREE_NODES, distance }, async (nodes) => {
    for (const database of [0, 16])
      for (const size of [POOL_SIZE, 1])
        await countWaits(context, nodes, database, size, 'round trips', distance.roundTripMs);
  });
  await distance.close();
}

export function countSyncs(context: Context): Promise<void> {
  const environment = { LD_PRELOAD: buildSyncLibrary(context.children), SYNC_MS: `${SYNC_MS}` };
  return withMemdb(context.children, { ...THREE_NODES, environment }, (nodes) =>
    countWaits(context, nodes, 16, POOL_SIZE, 'syncs', SYNC_MS),
  );
}

/** Gives the median latency at each node, in units of what is slow. */
async function countWaits(
  { notes }: Context,
  nodes: MemdbPeer,
  database: number,
  size: number,
  unit: string,
  unitMs: number,
): Promise<void> {
  const clients = await Promise.all(nodes.ports.map((_, zone) => openRedisOfMemdb(nodes, zone, database, size)));
  const rows = Object.keys(clients[0].calls).map(
    (title) => [title, clients.map(({ calls }) => new Calls(calls[title]))] as const,
  );
  const all = rows.flatMap(([, calls]) => calls);
  for (const seconds of [WARM_SECONDS, SECONDS]) await atFixedRate(all, CALLS_PER_SECOND, seconds);
  for (const client of clients) client.close();
  if (all.some(({ errors }) => errors !== 0)) throw new Error('calls have failed');
  for (const [title, calls] of rows) {
    const counts = calls.map(({ latency }) => (latency.percentiles().p50Ms / unitMs).toFixed(1));
    notes.push(
      `${title} ${size === 1 ? 'on one connection' : 'from a pool'}: ${counts.join(', ')} ${unit} at the three nodes`,
    );
  }
}
