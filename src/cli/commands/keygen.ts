import type { ApplicationsReport } from '@memdb/protocol';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { formatEncryptionKey, generateEncryptionKey } from '../../config/encryption-keys.js';
import { readGrants } from '../../config/grants.js';
import {
  formatKey,
  formatSecret,
  generateKey,
  type KeyRole,
  keyIdPattern,
  keyRoles,
  withGrants,
} from '../../config/key-ring.js';
import { escapeToSingleLine } from '../../model/control-characters.js';
import { ownedAs } from '../../model/database-names.js';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { describeDatabases } from '../../model/database-range.js';
import { SystemRandom } from '../../platform/process/system-random.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import { withClient } from '../cluster/connection.js';
import type { CliContext } from '../context/cli-context.js';

interface KeygenOptions {
  readonly role?: KeyRole;
  readonly encryption?: true;
  readonly id?: string;
  readonly read?: readonly string[];
  readonly write?: readonly string[];
  readonly database?: readonly number[];
  readonly atomicFrom?: number;
  readonly atomicCount?: number;
  readonly flush: boolean;
}

const TIMEOUT_MS = 2000;
const ACCESS_KEY_OPTIONS = ['role', 'id', 'read', 'write', 'database', 'atomicFrom', 'atomicCount', 'flush'];

/**
 * `memdb keygen --role ROLE [--id NAME]`: generates an access key and prints it as a TOML table for the keys file.
 * `memdb keygen --encryption` prints a line for the encryption key file.
 */
export function registerKeygen(program: Command, context: CliContext): void {
  program
    .command('keygen')
    .description('make an access key, whose output belongs in the keys file of every node, or an encryption key')
    .addOption(new Option('--role <role>', 'who the key lets in').choices(keyRoles))
    .option('--id <name>', 'name of the key (default: the role and four random digits)', parseId)
    .option('--read <prefix>', 'restrict a client key: it may read what begins so; may be repeated', addPrefix)
    .option(
      '--write <prefix>',
      'restrict a client key: it may read and write what begins so; may be repeated',
      addPrefix,
    )
    .option('--database <number>', 'restrict a client key to this database; may be repeated', addDatabase)
    .option(
      '--atomic-from <number>',
      'give a client key a Redis of its own: its databases 0 to 15 are the atomic ones from this number on',
      parseNumber,
    )
    .option('--atomic-count <number>', 'with --atomic-from: give it fewer databases than 16', parseNumber)
    .option('--no-flush', 'deny a client key FLUSHDB, FLUSHALL and the other flushes')
    .addOption(
      new Option('--encryption', 'make a key for storage.encryption_key_file instead').conflicts(ACCESS_KEY_OPTIONS),
    )
    .action(async ({ role, encryption, id, database, flush, ...given }: KeygenOptions) => {
      if (encryption) return printEncryptionKey(context);
      if (role === undefined) {
        const message = "required option '--role <role>' not specified; --encryption makes a key for the data on disk";
        throw new CliError('usage', ExitCode.usage, message);
      }
      const grants = readGrants({ ...given, databases: database, ...(!flush && { flush }) }, role, (message) => {
        const withOptions = message.replace(/atomic_(from|count)/g, '--atomic-$1');
        throw new CliError('usage', ExitCode.usage, withOptions.replace('leave out databases', 'leave out --database'));
      });
      const key = withGrants(generateKey(role, id, new SystemRandom()), grants);
      const { range } = key.rights ?? {};
      const databases = range === undefined || range.isAll ? (database ?? []) : range.databases;
      if (databases.some(isAtomicDatabase)) await warnOfApplications(databases, context);
      context.report.result(
        { id: key.id, role, secret: formatSecret(key.secret), ...key.rights?.grants },
        formatKey(key),
      );
    });
}

function printEncryptionKey({ report }: CliContext): void {
  const key = generateEncryptionKey(new SystemRandom());
  report.result({ id: key.id, secret: Buffer.from(key.secret).toString('hex') }, formatEncryptionKey(key));
}

/** A key can be made anywhere, also before there is a cluster, so this only warns. */
async function warnOfApplications(databases: readonly number[], context: CliContext): Promise<void> {
  // As a comment it does no harm where standard error lands in the keys file too, as with `ssh -t`.
  const warn = (text: string): void => context.report.note(`# memdb: warning: ${escapeToSingleLine(text)}`);
  try {
    const { applications } = await withClient(context, { timeout: TIMEOUT_MS }, (client) => client.admin.status());
    if (applications === undefined) throw new Error('the nodes do not name them to this access key');
    const { all } = applications as ApplicationsReport;
    for (const { name, first, count } of all.filter((one) => databases.some((database) => ownedAs([one], database))))
      warn(
        `${name}'s Redis store has ${describeDatabases(first, count)}, so this key reaches the data of that application. Choose other databases, or let memdb app create do so`,
      );
  } catch (error) {
    const why =
      error instanceof CliError && error.code === 'no-cluster' ? 'no cluster is named in MEMDB_URL' : messageOf(error);
    warn(`if an application has these databases, this key reaches its data. That was not checked: ${why}`);
  }
}

function addPrefix(prefix: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, prefix];
}

function addDatabase(text: string, earlier: readonly number[] = []): readonly number[] {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('Give one number, and repeat the option for more.');
  return [...earlier, Number(text)];
}

function parseNumber(text: string): number {
  if (!/^\d+$/.test(text.trim())) throw new InvalidArgumentError('Give a whole number.');
  return Number(text);
}

function parseId(text: string): string {
  if (!keyIdPattern.test(text)) {
    throw new InvalidArgumentError('Use 1 to 64 letters, digits, ".", "_" or "-".');
  }
  return text;
}
