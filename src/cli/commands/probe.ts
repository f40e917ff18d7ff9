import { type Command, Option } from 'commander';
import { type Address, formatAddress } from '../../config/address.js';
import { probeLiveness } from '../../platform/network/probe-liveness.js';
import { commandIn, memdbWordsOf } from '../../platform/process/first-process.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import type { CliContext } from '../context/cli-context.js';

/** `memdb probe`: the health check of the image. It runs the container's own command with `--probe`, which so reads the same settings. */
export function registerProbe(program: Command, context: CliContext): void {
  program
    .command('probe')
    .description("exit with 0 if this machine's node lives, or in a container of memdb manager that manager")
    .action(async () => {
      const words = memdbWordsOf(1) ?? ['server'];
      const command = commandIn(words);
      if (command !== 'server' && command !== 'manager')
        return context.report.result({ live: true }, `memdb ${command} runs, and has no /livez to ask\n`);
      const json = context.report.json ? ['--json'] : [];
      context.exitCode = await context.run([...words, '--probe', ...json], context.io, context.connect);
    });
}

/** The option by which `memdb probe` asks a command to call `reportLiveness`, and to do nothing else. */
export function probeOption(): Option {
  return new Option('--probe').hideHelp();
}

/** Throws CliError unless `/livez` answers 200 at `address`, which is undefined if that is off. */
export async function reportLiveness(
  address: Address | undefined,
  isEncrypted: boolean,
  { report }: CliContext,
): Promise<void> {
  if (address === undefined)
    throw new CliError('not-live', ExitCode.failed, 'node.http is off, so there is no /livez to ask');
  const url = `${isEncrypted ? 'https' : 'http'}://${formatAddress(address)}/livez`;
  await probeLiveness(address, isEncrypted).catch((error: unknown) => {
    throw new CliError('not-live', ExitCode.failed, `${url}: ${messageOf(error)}`, error);
  });
  report.result({ live: true, url }, `${url} answers\n`);
}
