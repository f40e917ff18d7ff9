import { isDeepStrictEqual } from 'node:util';
import {
  type DatabaseReport,
  type KeyWithRange,
  parseDatabaseSetting,
  summarizeDatabases,
  type WireSetting,
} from '@memdb/protocol';
import { showBytes } from '../model/byte-text.js';
import { DatabaseRange } from '../model/database-range.js';
import { NEAR_LIMIT_WARNING_FRACTION } from '../model/limit-states.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import type { RegistryOptions, RegistryView } from './application-registry.js';

/** The access key with `atomic_from` that has this id in the keys file of every node. Throws `CliError` if there is none. */
export function keyToTakeOver(id: string, { byNode }: RegistryView): KeyWithRange {
  const lists = [...byNode.values()].map(({ granted }) => granted.ranges);
  const [key, ...others] = lists.map((list) => list.find((one) => one.id === id));
  const refuse = (message: string): CliError => new CliError('not-found', ExitCode.failed, message);
  if (!others.every((other) => isDeepStrictEqual(other, key)))
    throw refuse(`the nodes differ on the access key ${JSON.stringify(id)}; give all the same keys file`);
  if (key !== undefined) return key;
  const known = lists[0].map((one) => one.id).join(', ') || 'none';
  throw refuse(`the keys file has no access key ${JSON.stringify(id)} with atomic_from; it has ${known}`);
}

/** Throws `CliError` if the databases have an owner, or if their running program would be refused or lose keys under this limit. */
export async function requireTakeOver(
  { id, first, count }: KeyWithRange,
  limitBytes: number,
  view: RegistryView,
  { client, timeoutMs }: RegistryOptions,
): Promise<void> {
  const range = new DatabaseRange(first, count);
  const owner = view.newest.all.find((one) => range.overlaps(new DatabaseRange(one.first, one.count)));
  if (owner !== undefined)
    throw new CliError(
      'database-in-use',
      ExitCode.failed,
      `the databases of ${id} belong to the application ${owner.name}`,
    );
  const statuses = await Promise.all([...view.byNode.keys()].map((node) => client.admin.status(node, { timeoutMs })));
  const bytes = summarizeDatabases(statuses.flatMap(({ databases }) => databases as DatabaseReport[]))
    .filter(({ database }) => range.has(database))
    .reduce((sum, { memoryBytes }) => sum + (memoryBytes ?? 0), 0);
  const needed = bytes / NEAR_LIMIT_WARNING_FRACTION;
  if (needed <= limitBytes) return;
  const message = `the databases of ${id} hold ${showBytes(bytes)}, which would fill the application at once; give it a memory of ${Math.ceil(needed / 2 ** 20)}MiB or more`;
  throw new CliError('does-not-fit', ExitCode.failed, message);
}

export function takeOverWarnings(
  { id, first, count, isLimited }: KeyWithRange,
  settings: readonly WireSetting[],
): string[] {
  const range = new DatabaseRange(first, count);
  return [
    `the access key ${id} still reaches the same data. Once its programs use the new URLs, remove it from every keys file`,
    ...(isLimited ? [`the new URLs may read, write and flush all of that data, which ${id} may not`] : []),
    ...settings.flatMap(({ name, value }) => {
      const setting = parseDatabaseSetting(name);
      if (setting === undefined || !range.has(setting.database)) return [];
      return `database ${setting.database - first} of the Redis store ${effectOf(setting.field, value)}. To remove that setting, run: memdb setting ${name} --unset`;
    }),
  ];
}

/** What the setting of a database does once an application has that. */
function effectOf(field: 'eviction' | 'max_memory', value: string): string {
  if (field === 'max_memory') return `keeps its own limit of ${value}, beside that of the application`;
  return value === 'noeviction'
    ? 'now follows the eviction of the application, although it is set to noeviction'
    : `still evicts by ${value}, whatever the eviction of the application is`;
}
