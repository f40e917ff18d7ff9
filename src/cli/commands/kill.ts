import { MemDbError } from '@memdb/protocol';
import type { Command } from 'commander';
import { addDataOptions, callOptions, type DataOptions, withAdmin } from '../cluster/connection.js';
import { findNode, NODE_HELP } from '../cluster/nodes.js';
import { type CliContext, confirm } from '../context/cli-context.js';

interface KillOptions extends DataOptions {
  readonly graceful?: boolean;
  readonly yes?: boolean;
}

/** `memdb kill NODE`: ends the node's process at once. The node keeps its partitions. */
export function registerKill(program: Command, context: CliContext): void {
  const command = program
    .command('kill')
    .description('end the process of a node at once; what it owns stays its own (needs the admin key)')
    .argument('<node>', NODE_HELP)
    .option('--graceful', 'let it finish what it accepted, sync, and exit with 0')
    .option('--yes', 'do not ask');
  addDataOptions(command).action(async (name: string, options: KillOptions) => {
    await withAdmin(context, options, async (client) => {
      const node = findNode(name, client.topology);
      const graceful = options.graceful === true;
      const how = graceful ? 'Stop' : 'Kill';
      await confirm(`${how} node ${node.number} (${node.address})?`, options.yes === true, context);
      context.mayWrite = true;
      try {
        await client.admin.kill(node.number, { graceful, ...callOptions(options) });
      } catch (error) {
        // The node exited before its answer arrived.
        if (!(error instanceof MemDbError) || error.code !== 'connection-lost') throw error;
      }
      const document = { node: node.number, id: node.id, address: node.address, graceful };
      const text = graceful
        ? `node ${node.number} (${node.address}) finishes what it accepted and exits\n`
        : `node ${node.number} (${node.address}) was killed; what it owns stays its own\n`;
      context.report.result(document, text);
    });
  });
}
