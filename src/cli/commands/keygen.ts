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
}

/** `memdb keygen --role ROLE [--id NAME]`: generates a shared key and prints it as a TOML table for the keys file. */
export function registerKeygen(program: Command, context: CliContext): void {
  program
    .command('keygen')
    .description('make a shared key; append its output to the keys file of every node')
    .addOption(new Option('--role <role>', 'who the key lets in').choices(keyRoles).makeOptionMandatory())
    .option('--id <name>', 'name of the key (default: the role and four random digits)', parseId)
    .option('--read <prefix>', 'restrict a client key: it may read what begins so; may be repeated', addPrefix)
    .option(
      '--write <prefix>',
      'restrict a client key: it may read and write what begins so; may be repeated',
      addPrefix,
    )
    .option('--database <number>', 'restrict a client key to this database; may be repeated', addDatabase)
    .action(({ role, id, read, write, database }: KeygenOptions) => {
      const grants = readGrants({ read, write, databases: database }, role, (message) => {
        throw new CliError('usage', ExitCode.usage, message);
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

function parseId(text: string): string {
  if (!keyIdPattern.test(text)) {
    throw new InvalidArgumentError('Use 1 to 64 letters, digits, ".", "_" or "-".');
  }
  return text;
}
