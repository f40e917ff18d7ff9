import { type ClusterUsage, clusterUsage, joinUsage } from '@memdb/client/tools';
import type { Command } from 'commander';
import { formatBytesCompact, showBytes, textTable } from '../../terminal/text-table.js';
import { addDataOptions, callOptions, withAdmin } from '../cluster/connection.js';
import type { PlaceOptions } from '../cluster/place.js';
import { ReportFilter } from '../cluster/report-filter.js';
import { type CliContext, makeProgressPrinter } from '../context/cli-context.js';
import { addFilterOptions } from './database-option.js';
import { keyText } from './report-text.js';

interface UsageOptions extends PlaceOptions {
  readonly prefix?: string;
}

/** `memdb usage`: what takes the memory. */
export function registerUsage(program: Command, context: CliContext): void {
  const command = program
    .command('usage')
    .description('print what takes the memory: by prefix, and the largest keys (needs the admin key)')
    .option('--prefix <text>', 'only keys that begin so, grouped by what follows');
  addDataOptions(addFilterOptions(command)).action(async (options: UsageOptions) => {
    await withAdmin(context, options, async (client) => {
      const filter = await ReportFilter.of(client, options);
      const progress = makeProgressPrinter(context);
      const onProgress = (share: number): void => progress(`read ${Math.floor(100 * share)} % of the partitions`);
      const parts: ClusterUsage[] = [];
      for (const database of filter.databases ?? [undefined]) {
        const prefix = filter.prefixIn(database ?? 0) + (options.prefix ?? '');
        parts.push(await clusterUsage(client, { prefix, database, onProgress, ...callOptions(options) }));
      }
      const sum = parts.reduce(joinUsage);
      const [prefixes, largest] = [filter.select(sum.prefixes), filter.select(sum.largest)];
      context.report.result(
        { ...sum, prefixes: filter.documents(prefixes), largest: filter.documents(largest) },
        usageText({ ...sum, prefixes, largest }, filter),
      );
    });
  });
}

function usageText(usage: ClusterUsage, filter: ReportFilter): string {
  const { keys, bytes, replicas, prefixes, other, largest, counterBytes, deletedBytes } = usage;
  const each = replicas === 1 ? '' : ` on each of ${replicas} replicas`;
  const lines = [`${keys} ${keys === 1 ? 'key takes' : 'keys take'} ${showBytes(bytes)}${each}\n`];
  if (counterBytes > 0) lines.push(`counters take ${showBytes(counterBytes)} more\n`);
  if (deletedBytes > 0) lines.push(`deleted and expired keys take ${showBytes(deletedBytes)} until their purge\n`);
  if (keys === 0) return lines.join('');
  const cells = (size: ClusterUsage['other']): string[] => [
    formatBytesCompact(size.bytes),
    `${((100 * size.bytes) / bytes).toFixed(1)}%`,
    `${size.keys}`,
    `${size.expiring}`,
  ];
  const groups = prefixes.map((group) => [...cells(group), filter.nameOf(group.database), keyText(group)]);
  if (other.keys > 0) groups.push([...cells(other), '-', '(other keys)']);
  lines.push('\n', textTable([['SIZE', 'SHARE', 'KEYS', 'EXPIRING', 'DB', 'PREFIX'], ...groups]));
  if (!usage.isExact) lines.push('There are too many prefixes to count them all; those listed may be larger.\n');
  const rows = largest.map((key) => [
    formatBytesCompact(key.bytes),
    key.type,
    key.expiresAt ?? '-',
    filter.nameOf(key.database),
    keyText(key),
  ]);
  return [...lines, '\n', textTable([['SIZE', 'TYPE', 'EXPIRES', 'DB', 'KEY'], ...rows])].join('');
}
