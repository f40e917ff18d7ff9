import { type DatabaseSummary, summarizeDatabases } from '@memdb/protocol';
import type { Command } from 'commander';
import { formatBytesCompact, textTable } from '../../terminal/text-table.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import { fetchNodeReports } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';

const HEAD = ['database', 'keys', 'memory', 'limit', 'eviction', 'proposer', 'replicas', 'commands/s'];

/** `memdb databases`: lists the Redis databases that are in use, or have a limit. */
export function registerDatabases(program: Command, context: CliContext): void {
  const command = program
    .command('databases')
    .description('list the Redis databases: their keys, memory, limit, eviction, proposer, replicas and load');
  addDataOptions(command).action((options: DataOptions) =>
    withClient(context, options, async (client) => {
      const reports = [...(await fetchNodeReports(client, await client.admin.topology(), options.timeout))];
      const databases = summarizeDatabases(reports.flatMap(([, report]) => report?.databases ?? []));
      const missing = reports.flatMap(([node, report]) => {
        if (report === undefined) return { node, reason: 'it does not answer' };
        return report.databases === undefined ? { node, reason: 'its release does not report databases' } : [];
      });
      const notes = [
        ...databases.flatMap(noteOn),
        ...missing.map(({ node, reason }) => `node ${node} is left out: ${reason}`),
      ];
      const table =
        databases.length === 0 ? 'no database has keys or a limit\n' : textTable([HEAD, ...databases.map(rowOf)]);
      context.report.result(
        { databases: databases.map((one) => ({ ...one })), missing },
        table + (notes.length === 0 ? '' : `\n${notes.join('\n')}\n`),
      );
    }),
  );
}

function rowOf(summary: DatabaseSummary): string[] {
  const { database, isAtomic, keys, memoryBytes, limitBytes, eviction, proposer, replicas, commandsPerSecond } =
    summary;
  return [
    summary.name ?? String(database),
    `${isAtomic ? '' : '~'}${keys}`,
    memoryBytes === null ? '-' : formatBytesCompact(memoryBytes),
    limitBytes === null ? '-' : formatBytesCompact(limitBytes),
    eviction,
    String(proposer ?? '-'),
    isAtomic ? replicas.join(',') : 'all',
    commandsPerSecond === null
      ? '-'
      : commandsPerSecond.toFixed(commandsPerSecond > 0 && commandsPerSecond < 10 ? 1 : 0),
  ];
}

function noteOn({ database, name, limitBytes, budgetBytes, isRestoring }: DatabaseSummary): string[] {
  if (isRestoring)
    return [`database ${name ?? database} refuses commands until a restore has finished it (memdb restore --merge)`];
  if (name !== undefined || budgetBytes === null || budgetBytes === limitBytes) return [];
  return [`database ${database} evicts from ${formatBytesCompact(budgetBytes)} on, its share of storage.max_memory`];
}
