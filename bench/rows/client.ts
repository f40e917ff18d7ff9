import { GENERATOR_CORE } from '../children.js';
import { type Context, type Part, profileFolder } from '../context.js';
import { startClient } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { startMemdb } from '../peers/memdb.js';
import { startValkey } from '../peers/valkey.js';
import { alternate, fill, KEYS, prepare, type Side } from './rounds.js';
import { atLeast, type Bound, rowOfRounds } from './row.js';

const CALLERS = 64;
const BUFFER_KEYS = 10_000;

export const client: Part = {
  about: 'the TypeScript client and one node, beside ioredis and Valkey',
  measure: clientRows,
};

async function clientRows(context: Context): Promise<void> {
  const addRow = (title: string, [memdb, peer]: RunResult[][], target?: Bound): void => {
    context.rows.push(rowOfRounds(`client ${title}`, 'ioredis', { memdb, peer }, target, 'client'));
  };
  await onNewServers(context, async (sides) => {
    await fill(sides, 0, KEYS);
    for (const operation of ['get', 'set'] as const) {
      await prepare(sides, operation, KEYS);
      addRow(operation, await alternate(context, sides, CALLERS));
    }
  });
  // The node is new and its data still grows, so much of the memory that it writes to was never used before.
  await onNewServers(context, async (sides) => {
    for (const { generator } of sides) await generator.ask({ kind: 'skew', valueBytes: 64 * 1024 });
    await prepare(sides, 'set', BUFFER_KEYS);
    addRow('set, Buffers of 64 KiB, new node', await alternate(context, sides, CALLERS, 1), atLeast(1));
  });
}

async function onNewServers(context: Context, measure: (sides: readonly Side[]) => Promise<void>): Promise<void> {
  const { children } = context;
  const valkey = await startValkey(children, 'none');
  const memdb = await startMemdb(children, {
    durability: 'none',
    nodes: 1,
    profileDirectory: profileFolder(context, 'client'),
  });
  const ours = startClient(children, 'memdb', GENERATOR_CORE, memdb.url);
  const theirs = startClient(children, 'ioredis', GENERATOR_CORE, `redis://127.0.0.1:${valkey.ports[0]}`);
  await measure([
    { generator: ours, pids: memdb.pids },
    { generator: theirs, pids: valkey.pids },
  ]);
  for (const started of [ours, theirs, memdb, valkey]) await started.stop();
}
