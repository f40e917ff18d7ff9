import type { Program } from './memdb-process.js';
import { runMemDb } from './memdb-process.js';
import type { SingleNode } from './single-node.js';
import { prepare, start } from './single-node.js';
import type { Teardown } from './teardown.js';

export interface NodeWithCli {
  readonly node: SingleNode;
  readonly process: Program;
  /** Runs a command of `memdb` against the node. */
  readonly run: (
    words: readonly string[],
    input?: string,
  ) => Promise<{ code: number | null; stdout: string; stderr: string }>;
}

export async function startNode(t: Teardown): Promise<NodeWithCli> {
  const node = await prepare(t);
  const process = await start(t, node, ['--set', 'cluster.partitions=4']);
  const run = async (words: readonly string[], input = '') => {
    const options = { directory: node.directory, environment: { MEMDB_URL: node.url }, input: Buffer.from(input) };
    const { code, stdout, stderr } = await runMemDb(t, words, options);
    return { code, stdout: `${stdout}`, stderr };
  };
  return { node, process, run };
}

export const linesOf = (text: string): string[] => text.split('\n').slice(0, -1);
