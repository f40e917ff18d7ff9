import { type Command, Option } from 'commander';
import { type LoadedConfig, loadConfig } from '../../config/load-config.js';
import { collectRepeatedOption, configSources, defaultConfigFile } from '../../terminal/config-sources.js';
import type { CliContext } from '../context/cli-context.js';
import { probeOption, reportLiveness } from './probe.js';

interface ManagerOptions {
  readonly config?: string;
  readonly listen?: string;
  readonly seeds?: string;
  readonly set: readonly string[];
  readonly probe?: boolean;
  readonly parentChannel?: boolean;
}

/** `memdb manager`: REST API, live feed and dashboard, in the foreground, until SIGTERM. */
export function registerManager(program: Command, context: CliContext): void {
  program
    .command('manager')
    .description('run the cluster manager: REST API and dashboard; it may run anywhere, and more than one may run')
    .option('--config <file>', `configuration file (default: ${defaultConfigFile}, if it exists)`)
    .option('--listen <host:port>', 'manager.listen')
    .option('--seeds <list>', 'cluster.seeds: host:port,host:port')
    .option('--set <section.key=value>', 'any setting; may be repeated', collectRepeatedOption, [])
    .addOption(probeOption())
    .addOption(new Option('--parent-channel').hideHelp())
    .action(async ({ config, listen, seeds, set, probe, parentChannel }: ManagerOptions) => {
      const named = [
        { option: 'listen', key: 'manager.listen', value: listen },
        { option: 'seeds', key: 'cluster.seeds', value: seeds },
      ];
      const load = (): LoadedConfig => loadConfig(configSources(config, set, named, context.io));
      if (probe === true) {
        const { manager } = load().config;
        return await reportLiveness(manager.listen, manager.tls !== undefined, context);
      }
      const { runManager } = await import('../../daemon/run-manager.js');
      context.exitCode = await runManager({ load, withParent: parentChannel === true, context });
    });
}
