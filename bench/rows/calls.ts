import { chosen } from '../choices.js';
import type { Context, Part } from '../context.js';
import type { LibraryName } from '../generators/client-libraries.js';
import { startScaleLoad } from '../generators/generator-handle.js';
import { startEtcd } from '../peers/etcd.js';
import { startReplicatedValkey } from '../peers/valkey.js';
import { onThreeNodes } from './pipelines.js';
import { alternate, closedLoop, WARM_SECONDS } from './rounds.js';
import { rowOfRounds } from './row.js';

const CHOICES = { loads: ['set', 'quorum-get', 'cas', 'add'] };
/** The generator runs sixteen times as many callers. */
const DEPTH = 4;
const COMPILED_SECONDS = 15;
/** Each load has so many key numbers to itself. */
const KEYS_OF_LOAD = 1_000_000;

interface Store {
  readonly name: string;
  readonly library: LibraryName;
  readonly url: string;
  readonly pids: readonly number[];
}

export const calls: Part = {
  about: 'the TypeScript client on three nodes, beside ioredis on a durable Valkey and etcd3 on etcd',
  choices: CHOICES,
  async measure(context) {
    const [valkey, etcd] = [await startReplicatedValkey(context.children), await startEtcd(context.children)];
    await onThreeNodes(context, 'calls', undefined, async ({ url, pids }) => {
      const stores: Store[] = [
        { name: 'MemDB', library: 'memdb', url, pids },
        { name: 'Valkey', library: 'ioredis', url: `redis://127.0.0.1:${valkey.ports[0]}`, pids: valkey.pids },
        { name: 'etcd', library: 'etcd3', url: etcd.ports.map((port) => `127.0.0.1:${port}`).join(), pids: etcd.pids },
      ];
      for (const load of chosen(context.options.choices, CHOICES, 'loads')) {
        const able = stores.filter(({ name }) => name !== 'etcd' || load !== 'add');
        await measureLoad(context, load, able);
      }
    });
    for (const peer of [valkey, etcd]) await peer.stop();
  },
};

async function measureLoad(context: Context, load: string, stores: readonly Store[]): Promise<void> {
  const { warmSeconds = COMPILED_SECONDS } = context.options;
  const firstKey = KEYS_OF_LOAD * CHOICES.loads.indexOf(load);
  context.progress(load);
  const sides = stores.map(({ library, url, pids }) => {
    const setup = { load, library, firstKey, processes: 1, clusters: [{ url, redisPorts: [] }] };
    return { pids, generator: startScaleLoad(context.children, setup) };
  });
  await closedLoop(sides[0], DEPTH, warmSeconds);
  const [memdb, ...others] = await alternate(context, sides, DEPTH, Math.min(warmSeconds, WARM_SECONDS));
  for (const [at, peer] of others.entries()) context.rows.push(rowOfRounds(load, stores[at + 1].name, { memdb, peer }));
  for (const { generator } of sides) await generator.stop();
}
