import { totalmem } from 'node:os';
import { type Command, Option } from 'commander';
import { ConfigError } from '../../config/config-error.js';
import { type ConfigSources, type LoadedConfig, loadConfig } from '../../config/load-config.js';
import { printConfig } from '../../config/print-config.js';
import { clearIfLeft } from '../../daemon/left-directory.js';
import { loadEncryptionKeys } from '../../daemon/load-encryption-keys.js';
import { loadKeys } from '../../daemon/load-keys.js';
import { faultsOfNodeCertificate, loadNodeTls } from '../../daemon/node-tls.js';
import { missingTlsWarning, requireTlsOfNewNode } from '../../daemon/plain-ports.js';
import type { RunServerOptions } from '../../daemon/run-server.js';
import { extraProcessNumbers, processDirectory } from '../../platform/disk/process-directories.js';
import { serverMemoryLimit } from '../../platform/process/container-memory.js';
import { requireUsableKeys } from '../../storage/encryption/stored-files.js';
import type { ExitCode } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { collectRepeatedOption, configSources, defaultConfigFile } from '../../terminal/config-sources.js';
import type { JsonValue } from '../../terminal/json-value.js';
import type { CliContext, RegisterCommand } from '../context/cli-context.js';
import { probeOption, reportLiveness } from './probe.js';

interface ServerOptions {
  readonly config?: string;
  readonly data?: string;
  readonly listen?: string;
  readonly http?: string;
  readonly seeds?: string;
  readonly zone?: string;
  readonly set: readonly string[];
  readonly checkConfig?: boolean;
  readonly printConfig?: boolean;
  readonly clearIfLeft?: boolean;
  readonly probe?: boolean;
  readonly parentChannel?: boolean;
  readonly supervised?: boolean;
}

/** The flags of `memdb server` that are shorthands for one setting, each with the setting that it sets. */
const namedFlags = [
  ['data', 'node.data_dir'],
  ['listen', 'node.listen'],
  ['http', 'node.http'],
  ['seeds', 'cluster.seeds'],
  ['zone', 'node.zone'],
] as const;

type RunServer = (options: RunServerOptions) => Promise<ExitCode>;

/** `memdb server`: one node, in the foreground, until SIGTERM. `run` is passed in so that it can be loaded lazily. */
export function serverCommand(run: RunServer): RegisterCommand {
  return (program, context) => registerServer(program, context, run);
}

function registerServer(program: Command, context: CliContext, run: RunServer): void {
  program
    .command('server')
    .description(
      'run one node, or node.processes as one; SIGTERM drains and ends it, SIGHUP reloads configuration and keys',
    )
    .option('--config <file>', `configuration file (default: ${defaultConfigFile}, if it exists)`)
    .option('--data <dir>', 'node.data_dir')
    .option('--listen <host:port>', 'node.listen')
    .option('--http <host:port>', 'node.http, or off')
    .option('--seeds <list>', 'cluster.seeds: host:port,host:port')
    .option('--zone <name>', 'node.zone')
    .option('--set <section.key=value>', 'any setting; may be repeated', collectRepeatedOption, [])
    .option('--check-config', 'say what is wrong with configuration and keys, then end')
    .option('--print-config', 'print the configuration in force and where each value comes from, then end')
    .option('--clear-if-left', 'empty the data directory if its node has left the cluster and has no data, then end')
    .addOption(probeOption())
    .addOption(new Option('--parent-channel').hideHelp())
    .addOption(new Option('--supervised').hideHelp())
    .action(async (options: ServerOptions) => {
      const load = (): LoadedConfig => loadConfig(configSourcesOf(options, context.io));
      if (options.probe === true) {
        const { node, tls } = load().config;
        await reportLiveness(node.http, tls.certFile !== undefined && tls.plain !== 'accepted', context);
      } else if (options.printConfig === true) {
        const loaded = load();
        context.report.result(loaded.config as unknown as JsonValue, printConfig(loaded));
      } else if (options.checkConfig === true) await checkConfig(load(), context);
      else if (options.clearIfLeft === true) clearDataDirectory(load().config.node.dataDir, context);
      else {
        const { parentChannel: withParent = false, supervised: isSupervised = false } = options;
        context.exitCode = await run({ load, withParent, isSupervised, context });
      }
    });
}

async function checkConfig(loaded: LoadedConfig, context: CliContext): Promise<void> {
  const keys = loadKeys(loaded.config.auth.keysFile, context.io);
  const encryption = loadEncryptionKeys(loaded.config, context.io);
  const { node, storage } = loaded.config;
  // Without the setting, the key file may still reach the node, as a credential of its service.
  if (storage.encryptionKeyFile !== undefined) {
    for (const process of [1, ...extraProcessNumbers(node.dataDir)])
      requireUsableKeys(context.io.openDirectory(processDirectory(node.dataDir, process)), encryption.keys);
  }
  const tls = loadNodeTls(loaded.config, context.io);
  requireTlsOfNewNode(loaded.config, context.io);
  const faults = await faultsOfNodeCertificate(loaded.config, tls, context.io);
  // The Redis clients of a node that is alone may know it by another name, and trust an authority that it does not.
  const isAlone = loaded.config.cluster.seeds.length === 0 && loaded.config.tls.caFile === undefined;
  if (faults.length > 0 && !isAlone)
    throw new ConfigError(faults.map((message) => ({ source: 'tls.cert', key: 'tls.cert', message })));
  const warnings = [
    ...loaded.warnings,
    ...keys.warnings,
    ...encryption.warnings,
    ...(tls?.warnings ?? []),
    ...faults,
  ].concat(missingTlsWarning(loaded.config) ?? []);
  for (const warning of warnings) context.report.note(`memdb: warning: ${warning}`);
  context.report.result({ valid: true, warnings }, 'the configuration and the files that it names are valid\n');
}

function clearDataDirectory(directory: string, context: CliContext): void {
  const cleared = clearIfLeft(directory);
  const text = cleared
    ? `the node of ${directory} had left its cluster; the directory is empty now, and a server there joins as a new node`
    : `${directory} stays as it is: it is not of a node that has left and has no data`;
  context.report.result({ directory, cleared }, `${text}\n`);
}

function configSourcesOf(options: ServerOptions, io: CliIo): ConfigSources {
  const named = namedFlags.map(([option, key]) => ({ option, key, value: options[option] }));
  const sources = configSources(options.config, options.set, named, io);
  return {
    ...sources,
    machine: { ...sources.machine, ...serverMemoryLimit(), memoryBytes: totalmem() },
  };
}
