import { chosen } from '../choices.js';
import { attempt, type Context, profileFolder } from '../context.js';
import type { Load } from '../generators/load.js';
import { type MemdbPeer, withMemdb } from '../peers/memdb.js';
import { CHURN_CHOICES, CHURN_LOADS } from './churn-loads.js';
import { pipelinesTo } from './pipelines.js';
import { ResourceSampler } from './resource-sampler.js';

const DEPTH = 16;

/** Keys that live for a second, as fast as three nodes take them: do memory and disk stay flat, and come back afterwards? */
export async function churnRows(context: Context): Promise<void> {
  for (const name of chosen(context.options.choices, CHURN_CHOICES, 'loads')) {
    const title = `churn of ${name} keys`;
    const sampler = new ResourceSampler(context, title, 'keys written');
    await attempt(context, title, async () => {
      context.progress(title);
      const nodes = {
        durability: 'sync',
        nodes: 3,
        profileDirectory: profileFolder(context, `churn-${name}`),
      } as const;
      await withMemdb(context.children, nodes, (memdb) => churn(context, memdb, CHURN_LOADS[name], sampler));
    });
    sampler.noteSamples();
  }
}

async function churn(context: Context, memdb: MemdbPeer, load: Load, sampler: ResourceSampler): Promise<void> {
  const { generator } = await pipelinesTo(context, memdb);
  await sampler.underLoad(memdb, async (seconds) => {
    const run = await generator.measure({ kind: 'load', load, depth: DEPTH, seconds, serverPids: [] });
    return run.operations;
  });
  await generator.stop();
  await sampler.atRest(memdb);
}
