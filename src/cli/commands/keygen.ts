import { type Command, InvalidArgumentError, Option } from 'commander';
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
import { SystemRandom } from '../../platform/process/system-random.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliContext } from '../context/cli-context.js';

interface KeygenOptions {
  readonly role: KeyRole;
  readonly id?: string;
  readonly read?: readonly string[];
  readonly write?: readonly string[];
  readonly database?: readonly number[];
  readonly atomicFrom?: number;
  readonly atomicCount?: number;
  readonly flush: boolean;
}

/** `memdb keygen --role ROLE [--id NAME]`: generates an access key and prints it as a TOML table for the keys file. */
export function registerKeygen(program: Command, context: CliContext): void {
  program
    .command('keygen')
    .description('make an access key; append its output to the keys file of every node')
    .addOption(new Option('--role <role>', 'who the key lets in').choices(keyRoles).makeOptionMandatory())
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
    .action(({ role, id, database, flush, ...given }: KeygenOptions) => {
      const grants = readGrants({ ...given, databases: database, ...(!flush && { flush }) }, role, (message) => {
        const withOptions = message.replace(/atomic_(from|count)/g, '--atomic-$1');
        throw new CliError('usage', ExitCode.usage, withOptions.replace('leave out databases', 'leave out --database'));
      });
      const key = withGrants(generateKey(role, id, new SystemRandom()), grants);
      context.report.result(
        { id: key.id, role, secret: formatSecret(key.secret), ...key.rights?.grants },
        formatKey(key),
      );
    });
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
