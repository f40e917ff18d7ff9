import type { Client } from '@memdb/client';
import { withRetries } from '../../migrate/target/attempt.js';
import { atomicDatabasesInUse } from '../../migrate/target/databases-in-use.js';
import { scanDatabase } from '../../migrate/target/scan-database.js';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { showValue } from '../../terminal/value-text.js';
import type { RestorePart } from '../contents/restore-part.js';

/**
 * Throws `CliError` if the cluster has keys where the part would go. For a prefix in all databases, `databases` are
 * those in which the backup has it.
 */
export async function requireEmpty(
  client: Client,
  part: RestorePart,
  timeoutMs: number,
  databases: readonly number[] = part.targets,
): Promise<void> {
  if (part.isWhole && (await hasKeys(client, timeoutMs))) {
    const message =
      'the cluster is not empty. To go on with a restore that was interrupted, or to add what is missing, use --merge: keys that exist stay as they are. To let the values of the backup win, use --overwrite. To restore only a part, use --database or --prefix';
    throw new CliError('cluster-not-empty', ExitCode.failed, message);
  }
  if (part.asSpace !== undefined) {
    if (!(await withRetries(() => client.contains(part.prefixIn(0), { timeoutMs, consistency: 'quorum' })))) return;
    const message = `the cluster has a space ${showValue(Buffer.from(part.asSpace))}, or another value at that key, so nothing is restored. --merge-spaces adds the keys and jobs that it lacks, --as NAME restores the space beside it, and --overwrite replaces it as a whole`;
    throw new CliError('cluster-not-empty', ExitCode.failed, message);
  }
  for (const database of databases) {
    const { done } = await scanDatabase(client, database, part.prefixIn(database), timeoutMs).next();
    if (done !== true) throw notEmptyError(part, database);
  }
}

async function hasKeys(client: Client, timeoutMs: number): Promise<boolean> {
  const { done } = await client.keysBytes({ timeoutMs }).next();
  return done !== true || (await atomicDatabasesInUse(client, timeoutMs)).length !== 0;
}

export function notEmptyError(part: RestorePart, database: number): CliError {
  const overwrite =
    isAtomicDatabase(database) && part.prefix === ''
      ? 'replaces the whole database'
      : 'lets the values of the backup win';
  const beside = part.database === undefined ? '--database with --as' : '--as';
  const message = `the cluster has ${part.describe(database)}, so nothing is restored there. --merge adds the missing keys and keeps those that exist, ${part.application && part.database === undefined ? '' : `${beside} restores into an empty database, `}and --overwrite ${overwrite}`;
  return new CliError('cluster-not-empty', ExitCode.failed, message);
}
