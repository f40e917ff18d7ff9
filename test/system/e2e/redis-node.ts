import { appendFileSync } from 'node:fs';
import { type Program, runMemDb } from './memdb-process.js';
import { prepare, type SingleNode, start } from './single-node.js';
import type { Teardown } from './teardown.js';

/** A node that clients of Redis can connect to. */
export interface RedisNode extends SingleNode {
  readonly redisUrl: string;
  /** The process that runs now. */
  program(): Program;
  /** Stops the node cleanly and restarts it; resolves once it serves. */
  restart(): Promise<void>;
}

export async function startRedisNode(t: Teardown): Promise<RedisNode> {
  const node = await prepare(t);
  appendFileSync(node.configFile, `[redis]\nlisten = "127.0.0.1:${node.port + 200}"\n`);
  let program = await start(t, node);
  const printed = await runMemDb(t, ['redis-url', '--config', node.configFile, '--database', '0'], node);
  return {
    ...node,
    redisUrl: printed.stdout.toString().replace('/0\n', ''),
    program: () => program,
    async restart() {
      program.signal('SIGTERM');
      await program.ended;
      program = await start(t, node);
    },
  };
}
