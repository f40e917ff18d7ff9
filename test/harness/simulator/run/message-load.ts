import { imposeEpoch, scattered } from '../../support/old-placements.js';
import { libraryClient } from '../actors/connections.js';
import { RedisStage } from '../world/redis-stage.js';

/** The operations that each node gets at once. */
const BURST = 256;
const [SETTLE_MS, REST_MS] = [3000, 4000];

/** Messages are writes to a connection, also those of clients. */
export interface MessageLoad {
  /** Of one node in a second. */
  readonly atRest: number;
  /** For each `set` of MemDB's client, and for each command of a Redis cache. */
  readonly set: number;
  readonly cache: number;
}

/** Counts the messages of a cluster in virtual time. */
export async function messageLoad(nodes: number, isScattered: boolean): Promise<MessageLoad> {
  const stage = new RedisStage({ nodes, partitions: 256 });
  const { world, cluster } = stage;
  if (isScattered) imposeEpoch(cluster, scattered);
  const count = async (parts: number, run: () => Promise<unknown>): Promise<number> => {
    const before = world.network.messages;
    await run();
    return (world.network.messages - before) / parts;
  };
  await world.play(world.nowMs + SETTLE_MS);
  const atRest = await count((nodes * REST_MS) / 1000, () => world.play(world.nowMs + REST_MS));

  const keys = cluster.names.map((name) => Array.from({ length: BURST }, (_, at) => `${name}:${at}`));
  const db = libraryClient(cluster, world.createPorts('app', true), {});
  const setAll = (): Promise<unknown> =>
    world.settle(Promise.all(keys.flat().map((key) => db.set(key, 'v'))), world.nowMs + 10_000);
  // The first calls open the connections.
  await setAll();
  const set = await count(nodes * BURST, setAll);

  for (const name of cluster.names) await stage.call(name, ['PING']);
  const cache = await count(nodes * BURST, async () => {
    const replies = cluster.names.map((name, node) =>
      stage.send(
        name,
        keys[node].map((key, at) => (at % 10 === 0 ? ['SET', key, 'w'] : ['GET', key])),
      ),
    );
    await stage.until(() => replies.every(({ length }) => length === BURST));
    if (replies.flat().some((reply) => reply?.startsWith('-') !== false)) throw new Error('a command has failed');
  });
  return { atRest, set, cache };
}
