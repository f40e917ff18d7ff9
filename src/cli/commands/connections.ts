import type { Client } from '@memdb/client';
import { clusterConnections, type OpenConnection } from '@memdb/client/tools';
import type { Command } from 'commander';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { textTable } from '../../terminal/text-table.js';
import { addDataOptions, callOptions, type DataOptions, withAdmin } from '../cluster/connection.js';
import { findNode, NODE_ARGUMENT_HELP } from '../cluster/nodes.js';
import type { PlaceOptions } from '../cluster/place.js';
import { ReportFilter } from '../cluster/report-filter.js';
import type { CliContext } from '../context/cli-context.js';
import { addFilterOptions } from './database-option.js';
import { noteMissing } from './report-text.js';

interface ConnectionsOptions extends PlaceOptions {
  readonly key?: string;
}

interface DisconnectOptions extends DataOptions {
  readonly node?: string;
}

const COLUMNS = ['CLIENT_KEY', 'ADDRESS', 'NODE', 'PROTOCOL', 'DB', 'AGE', 'IDLE', 'REQUESTS', 'LAST', 'STATE', 'NAME'];

/** `memdb connections`: who is connected. */
export function registerConnections(program: Command, context: CliContext): void {
  const command = program
    .command('connections')
    .description('print who is connected to the nodes (needs the admin key)')
    .option('--key <id>', 'only the connections of this client key');
  addDataOptions(addFilterOptions(command)).action(async (options: ConnectionsOptions) => {
    await withAdmin(context, options, async (client) => {
      const filter = await ReportFilter.of(client, options);
      const { connections: all, missing } = await clusterConnections(client, callOptions(options));
      const connections = all.filter(
        ({ clientKey, database }) =>
          clientKey === (options.key ?? clientKey) &&
          filter.hasClientKey(clientKey) &&
          filter.hasDatabase(database ?? 0),
      );
      noteMissing(context.report, missing);
      context.report.result(
        { connections: filter.documents(connections), missing },
        textTable([COLUMNS, ...connections.map((one) => connectionCells(one, filter))]),
      );
    });
  });
}

/** `memdb disconnect ADDRESS`: closes the connection of a client. */
export function registerDisconnect(program: Command, context: CliContext): void {
  const command = program
    .command('disconnect')
    .description('close the connection of a client at once; the client may connect again (needs the admin key)')
    .argument('<address>', "the client's host:port, as memdb connections prints it")
    .option('--node <node>', `the node that has the connection: ${NODE_ARGUMENT_HELP}`);
  addDataOptions(command).action(async (address: string, options: DisconnectOptions) => {
    await withAdmin(context, options, async (client) => {
      const node =
        options.node === undefined
          ? await nodeOfConnection(client, address, options, context)
          : findNode(options.node, client.topology).number;
      context.mayWrite = true;
      if (node === undefined || !(await client.admin.disconnect(node, address, callOptions(options)))) {
        const message = `there is no connection from ${address}; memdb connections lists them`;
        throw new CliError('no-such-connection', ExitCode.notFound, message);
      }
      context.report.result({ node, address }, `node ${node} has closed the connection from ${address}\n`);
    });
  });
}

/** Throws CliError if several nodes have one: a client may use one port for connections to different nodes. */
async function nodeOfConnection(
  client: Client,
  address: string,
  options: DataOptions,
  { report }: CliContext,
): Promise<number | undefined> {
  const { connections, missing } = await clusterConnections(client, callOptions(options));
  noteMissing(report, missing);
  const nodes = [...new Set(connections.filter((one) => one.address === address).map(({ node }) => node))];
  if (nodes.length <= 1) return nodes[0];
  const message = `the nodes ${nodes.join(', ')} have a connection from ${address}; choose one with --node`;
  throw new CliError('usage', ExitCode.usage, message);
}

function connectionCells(connection: OpenConnection, filter: ReportFilter): string[] {
  const { clientKey, address, node, protocol, requests, lastOperation, state, clientName } = connection;
  const database = connection.database === undefined ? undefined : filter.nameOf(connection.database);
  const [age, idle] = [connection.ageMs, connection.idleMs].map((ms) => `${Math.floor(ms / 1000)}s`);
  const cells = [clientKey, address, node, protocol, database, age, idle, requests, lastOperation, state, clientName];
  return cells.map((cell) => `${cell ?? ''}` || '-');
}
