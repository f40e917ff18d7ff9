import type { Client } from '@memdb/client';
import { MemDbError } from '@memdb/protocol';
import type { Command } from 'commander';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { addDataOptions, callOptions, type DataOptions, withAdmin } from '../cluster/connection.js';
import { findNode, NODE_ARGUMENT_HELP } from '../cluster/nodes.js';
import { type CliContext, confirm } from '../context/cli-context.js';

/** Maximum number of polls to see whether a killed node has exited. `EXIT_POLL_MS` is their interval and timeout. */
const EXIT_POLLS_MAX = 20;
const EXIT_POLL_MS = 200;

interface KillOptions extends DataOptions {
  readonly graceful?: boolean;
  readonly yes?: boolean;
}

/** `memdb kill NODE`: ends the node's process at once. The node keeps its partitions. */
export function registerKill(program: Command, context: CliContext): void {
  const command = program
    .command('kill')
    .description('end the process of a node at once; what it owns stays its own (needs the admin key)')
    .argument('<node>', NODE_ARGUMENT_HELP)
    .option('--graceful', 'let it finish what it accepted, sync, and exit with 0')
    .option('--yes', 'do not ask');
  addDataOptions(command).action(async (name: string, options: KillOptions) => {
    await withAdmin(context, options, async (client) => {
      const node = findNode(name, client.topology);
      const graceful = options.graceful === true;
      const how = graceful ? 'Stop' : 'Kill';
      await confirm(`${how} node ${node.number} (${node.address})?`, options.yes === true, context);
      // Not awaited, so that a node which is too busy to answer gets the request too.
      const before = client.admin.status(node.number).catch(() => undefined);
      context.mayWrite = true;
      try {
        await client.admin.kill(node.number, { graceful, ...callOptions(options) });
      } catch (error) {
        // The node exited before its answer arrived.
        if (!(error instanceof MemDbError) || error.code !== 'connection-lost') throw error;
      }
      if (!graceful && !(await waitForProcessExit(client, node.number, (await before)?.startedAtMs, context))) {
        const message = `node ${node.number} (${node.address}) was asked to end, but still runs: end it on its machine, or with --graceful`;
        throw new CliError('still-running', ExitCode.failed, message);
      }
      const document = { node: node.number, id: node.id, address: node.address, graceful };
      const text = graceful
        ? `node ${node.number} (${node.address}) finishes what it accepted and exits\n`
        : `node ${node.number} (${node.address}) was killed; what it owns stays its own\n`;
      context.report.result(document, text);
    });
  });
}

/**
 * Polls whether a killed node's process has ended: its connection is lost, or a process with a start time other than
 * `startedAtMs` answers in its place.
 */
async function waitForProcessExit(
  client: Client,
  node: number,
  startedAtMs: unknown,
  { io }: CliContext,
): Promise<boolean> {
  for (let check = 0; check < EXIT_POLLS_MAX; check++) {
    try {
      const now = await client.admin.status(node, { timeoutMs: EXIT_POLL_MS });
      if (startedAtMs !== undefined && now.startedAtMs !== startedAtMs) return true;
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      // A timeout means that the connection is still open.
      if (error.code !== 'timeout') return true;
    }
    await io.pause(EXIT_POLL_MS);
  }
  return false;
}
