import type { Client } from '@memdb/client';
import { keyPrefixOf, ownerOfDatabase, parseDatabaseSetting } from '@memdb/protocol';
import { DATABASES, databaseKeyPrefix } from '../model/database-prefix.js';
import { DatabaseRange } from '../model/database-range.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import type { RegistryOptions, RegistryView } from './application-registry.js';
import { requireAllPartitions } from './away-nodes.js';

/** The databases below it are left to access keys without a range. */
const FIRST_DATABASE = 32;

/** Throws `CliError` if the keys file has given out the name, or if it has data. */
export async function requireFreeName(
  name: string,
  view: RegistryView,
  { client, timeoutMs }: RegistryOptions,
): Promise<void> {
  const prefix = keyPrefixOf(name);
  const inUse = (why: string): CliError =>
    new CliError('name-in-use', ExitCode.failed, `${why}, or choose another name`);
  if ([...view.byNode.values()].some(({ granted }) => granted.names.includes(name)))
    throw inUse(`an access key in the keys file is named ${name}, or writes ${prefix}. Remove it`);
  if (view.absent.length > 0) await requireAllPartitions(client, `${name} is not created`);
  for (const scan of [client.keysBytes({ prefix, timeoutMs }), client.countersBytes({ prefix, timeoutMs })])
    for await (const _ of scan) throw inUse(`the cluster has keys or counters that begin with ${prefix}. Delete them`);
}

/** The first of `count` atomic databases without an owner, a setting or a key. Throws `CliError` if there are none. */
export async function findFreeRange(
  count: number,
  view: RegistryView,
  { client, timeoutMs }: RegistryOptions,
): Promise<number> {
  const { settings } = await client.admin.topology(undefined, { timeoutMs });
  const taken = new Set([
    ...settings.map(({ name }) => parseDatabaseSetting(name)?.database),
    ...[...view.byNode.values()].flatMap(({ granted }) => granted.databases),
  ]);
  const isFree = (database: number): boolean =>
    !taken.has(database) && ownerOfDatabase(view.newest.all, database) === undefined;
  for (let first = FIRST_DATABASE; first + count <= DATABASES; first++) {
    const { databases } = new DatabaseRange(first, count);
    if (!databases.every(isFree)) continue;
    await Promise.all(
      databases.map(async (database) => (await hasKeys(client, database, timeoutMs)) && taken.add(database)),
    );
    if (databases.every(isFree)) return first;
  }
  throw new CliError(
    'no-free-databases',
    ExitCode.failed,
    `the cluster has no ${count} free databases in a row; ask for fewer, or remove an application`,
  );
}

/** An empty atomic database has no root key. */
function hasKeys(client: Client, database: number, timeoutMs: number): Promise<boolean> {
  return client.contains(databaseKeyPrefix(database), { consistency: 'quorum', timeoutMs });
}
