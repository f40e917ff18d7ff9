import { type ApplicationSummary, type DatabaseSummary, summarizeDatabases } from '@memdb/protocol';
import type { Command } from 'commander';
import { formatBytesCompact, textTable } from '../../terminal/text-table.js';
import { addDataOptions, withClient } from '../cluster/connection.js';
import { fetchNodeReports } from '../cluster/nodes.js';
import type { PlaceOptions } from '../cluster/place.js';
import { ReportFilter } from '../cluster/report-filter.js';
import type { CliContext } from '../context/cli-context.js';
import { addFilterOptions } from './database-option.js';

const HEAD = ['database', 'keys', 'memory', 'limit', 'eviction', 'proposer', 'replicas', 'commands/s'];

/** `memdb databases`: lists the Redis databases that are in use, or have a limit. */
export function registerDatabases(program: Command, context: CliContext): void {
  const command = program
    .command('databases')
    .description('list the Redis databases: their keys, memory, limit, eviction, proposer, replicas and load');
  addDataOptions(addFilterOptions(command)).action((options: PlaceOptions) =>
    withClient(context, options, async (client) => {
      const filter = await ReportFilter.of(client, options);
      const reports = [...(await fetchNodeReports(client, await client.admin.topology(), options.timeout))];
      const databases = summarizeDatabases(reports.flatMap(([, report]) => report?.databases ?? [])).filter(
        ({ database }) => filter.hasDatabase(database) && filter.prefixIn(database) === '',
      );
      const { applications } = filter;
      const missing = reports.flatMap(([node, report]) => {
        if (report === undefined) return { node, reason: 'it does not answer' };
        return report.databases === undefined ? { node, reason: 'its release does not report databases' } : [];
      });
      const notes = [
        ...applications.map(
          ({ name, usedBytes, limitBytes }) =>
            `${name} uses ${formatBytesCompact(usedBytes)} of ${formatBytesCompact(limitBytes)}, which its main store and all databases of its Redis store share`,
        ),
        ...databases.flatMap(noteOn),
        ...missing.map(({ node, reason }) => `node ${node} is left out: ${reason}`),
      ];
      const table =
        databases.length === 0
          ? 'no database has keys or a limit\n'
          : textTable([HEAD, ...databases.map((one) => rowOf(one, applications))]);
      context.report.result(
        { databases: filter.documents(databases.map((one) => ({ ...one }))), applications, missing },
        table + (notes.length === 0 ? '' : `\n${notes.join('\n')}\n`),
      );
    }),
  );
}

function rowOf(summary: DatabaseSummary, applications: readonly ApplicationSummary[]): string[] {
  const owner = applications.find(({ name }) => summary.name?.startsWith(`${name}/`));
  const limits = [summary.limitBytes ?? [], owner?.limitBytes ?? []].flat();
  const { database, isAtomic, keys, memoryBytes, eviction, proposer, replicas, commandsPerSecond } = summary;
  return [
    summary.name ?? String(database),
    `${isAtomic ? '' : '~'}${keys}`,
    memoryBytes === null ? '-' : formatBytesCompact(memoryBytes),
    limits.length === 0 ? '-' : formatBytesCompact(Math.min(...limits)),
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
