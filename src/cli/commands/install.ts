import type { Command } from 'commander';
import { enableService } from '../../platform/this-machine.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliContext } from '../context/cli-context.js';
import { installFolder } from '../setup/install-folder.js';
import { INSTALLED } from '../setup/machine-files.js';

/** `memdb install FOLDER`: puts what `memdb init` wrote for this machine into `/etc/memdb`. */
export function registerInstall(program: Command, context: CliContext): void {
  program
    .command('install')
    .description(`install this machine's folder from memdb init in ${INSTALLED}, or its renewed certificate`)
    .argument('<folder>', 'the folder that memdb init wrote for this machine')
    .option('--start', 'then let systemd start the node, now and at every boot')
    .action(async (folder: string, { start }: { readonly start?: true }) => {
      const { installed, kept, hasNewFounders, backups, lostNames } = await installFolder(folder, context.io);
      const lines = [`installed ${installed.join(', ')} in ${INSTALLED}`];
      if (backups.length > 0) lines.push(`the replaced files are kept as ${backups.join(', ')}`);
      if (hasNewFounders) lines.push(`${INSTALLED}/memdb.toml has got the seeds and founders of ${folder}`);
      for (const name of kept) lines.push(`${INSTALLED}/${name} differs from the one in ${folder}, and stays as it is`);
      if (lostNames.length > 0)
        lines.push(
          `the certificate no longer names ${lostNames.join(', ')}; if clients dial that, add it with memdb init --renew --alias`,
        );
      const failure = start && enableService('memdb');
      if (failure !== undefined) {
        lines.push(`but the node did not start: ${failure}`, '`journalctl -u memdb` shows its log');
        throw new CliError('not-started', ExitCode.failed, lines.join('\n'));
      }
      if (start) lines.push('the node runs; `memdb status` shows its cluster');
      else if (installed.includes('memdb.toml')) lines.push('start the node with: systemctl enable --now memdb');
      else lines.push('a running node uses the certificate within a few seconds');
      context.report.result({ installed, kept, backups, lostNames, started: start === true }, `${lines.join('\n')}\n`);
    });
}
