import { join } from 'node:path';
import { type Command, Option } from 'commander';
import { MEMORY_BYTES_MAX, MEMORY_BYTES_MIN } from '../../config/processes.js';
import { machineBytesFor, maxMemoryOfMachine } from '../../config/resident-memory.js';
import { formatBytes, parseBytes } from '../../config/units.js';
import { showBytes } from '../../model/byte-text.js';
import { applicationBytesWithin, dataBytesWithin } from '../../model/planned-shares.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliContext } from '../context/cli-context.js';
import type { PreparedMachine } from '../setup/cluster-folder.js';
import { type Machine, parseAliases, parseMachines } from '../setup/machine.js';
import { configIn, SEEDS_MAX } from '../setup/machine-files.js';
import { type InitAction, nextSteps } from '../setup/next-steps.js';

interface InitOptions {
  readonly to: string;
  readonly name?: string;
  readonly memory?: string;
  readonly machineMemory?: string;
  readonly ipv6?: true;
  readonly alias?: readonly string[];
  readonly dropAlias?: readonly string[];
  readonly keys?: string;
  readonly add?: true;
  readonly renew?: true;
}

/** `memdb init HOST... --to DIR`: writes what each machine of a cluster needs in `/etc/memdb`. */
export function registerInit(program: Command, context: CliContext): void {
  program
    .command('init')
    .description('write the configuration, access keys and certificate for each machine of a cluster')
    .argument('[hosts...]', 'the address or name of each machine, with or without a zone: 10.0.0.1, db1.example=east')
    .requiredOption('--to <dir>', "the cluster's folder, which keeps its certificate authority")
    .option('--name <name>', 'cluster.name (default: memdb)')
    .addOption(
      new Option(
        '--machine-memory <size>',
        'the memory of each machine, such as 4GiB, from which storage.max_memory follows',
      ).conflicts('memory'),
    )
    .option('--memory <size>', 'or storage.max_memory itself, such as 2GiB (default: no limit)')
    .option('--ipv6', 'machines that are given by name listen on IPv6 too')
    .option(
      '--alias <host>',
      'a further name or address in the certificates, such as that of a load balancer; may be repeated',
      parseAliases,
    )
    .option('--drop-alias <host>', 'with --renew: take this name out of the certificates', parseAliases)
    .addOption(
      new Option('--keys <file>', 'the keys file of a running cluster, which gets a new authority').conflicts([
        'add',
        'renew',
      ]),
    )
    .addOption(new Option('--add', 'add these machines to the cluster of that folder').conflicts('name'))
    .addOption(
      new Option('--renew', 'make new certificates for all machines of that folder, or for the given ones').conflicts([
        'add',
        'name',
        'memory',
        'machineMemory',
        'ipv6',
      ]),
    )
    .action(async (hosts: readonly string[], options: InitOptions) => {
      const action = options.renew
        ? 'renew'
        : options.add
          ? 'add'
          : options.keys === undefined
            ? 'create'
            : 'authority';
      const machines = await prepare(parseMachines(hosts), withMemoryLimit(options), context);
      const room = action === 'renew' ? '' : roomText(machines, context);
      const warnings = action === 'create' ? warningsAbout(machines, context) : [];
      for (const warning of warnings) context.report.note(`memdb: warning: ${warning}`);
      const next = nextSteps(action, machines);
      context.report.result(
        { directory: options.to, machines: machines.map((machine) => ({ ...machine })), next, warnings },
        `${summary(action, machines, options.to, room)}\n\n${next.map((step) => `  ${step}\n`).join('')}`,
      );
    });
}

function withMemoryLimit({ machineMemory, ...options }: InitOptions): InitOptions {
  if (machineMemory === undefined) return options;
  // As Kubernetes and free(1) write it, "4Gi" means "4GiB".
  const bytes = maxMemoryOfMachine(parseBytes(machineMemory.replace(/i$/, 'iB')) ?? 0);
  if (bytes < MEMORY_BYTES_MIN) {
    const message = `--machine-memory must be a size of ${formatBytes(machineBytesFor(MEMORY_BYTES_MIN))} or more, such as 4GiB`;
    throw new CliError('usage', ExitCode.usage, message);
  }
  return { ...options, memory: formatBytes(Math.min(bytes, MEMORY_BYTES_MAX)) };
}

function roomText(machines: readonly PreparedMachine[], { io }: CliContext): string {
  const bytes = configIn(machines[0].folder, io).config.storage.memoryBytesMax;
  if (bytes === 0) return '';
  const more =
    bytes < MEMORY_BYTES_MAX
      ? ''
      : ' A node holds no more, so raise node.processes and that limit to use a larger machine.';
  return `With a storage.max_memory of ${formatBytes(bytes)}, a node has room for applications with limits of ${showBytes(applicationBytesWithin(bytes))} together, or for ${showBytes(dataBytesWithin(bytes))} of plain keys.${more}\n`;
}

async function prepare(
  machines: readonly Machine[],
  { to, add, renew, alias: aliases = [], dropAlias, keys, ...settings }: InitOptions,
  { io }: CliContext,
): Promise<PreparedMachine[]> {
  if (to === '') throw new CliError('usage', ExitCode.usage, '--to must name a folder');
  if (dropAlias !== undefined && !renew) throw new CliError('usage', ExitCode.usage, '--drop-alias needs --renew');
  if (!renew && (machines.length === 0 || machines.length > SEEDS_MAX)) {
    const message = `name 1 to ${SEEDS_MAX} machines at a time, such as 10.0.0.1 10.0.0.2 10.0.0.3`;
    throw new CliError('usage', ExitCode.usage, message);
  }
  // Loaded here, so that `memdb --help` does without the library for certificates.
  const folder = new (await import('../setup/cluster-folder.js')).ClusterFolder(to, io);
  const hosts = machines.map(({ host }) => host);
  if (renew) return await folder.renew(hosts, aliases, dropAlias ?? []);
  if (add) return await folder.add(machines, { ...settings, aliases });
  return await folder.create(
    { name: 'memdb', memory: '0', ipv6: false, ...settings, founders: hosts, aliases },
    machines,
    keys,
  );
}

function warningsAbout(machines: readonly PreparedMachine[], { io }: CliContext): string[] {
  const loaded = configIn(machines[0].folder, io);
  const warnings = [...loaded.warnings];
  if (loaded.config.storage.memoryBytesMax === 0)
    warnings.push('without --machine-memory or --memory, a node grows until the kernel ends it');
  if (machines.length < 3) warnings.push('a cluster needs three machines to survive the loss of one');
  if (new Set(machines.map(({ zone }) => zone)).size === 2)
    warnings.push('a cluster needs three zones to survive the loss of one');
  return warnings;
}

function summary(action: InitAction, machines: readonly PreparedMachine[], directory: string, room: string): string {
  const folders = machines.map(({ folder }) => folder).join(', ');
  const aliases = [...new Set(machines.flatMap((machine) => machine.aliases))];
  const condition =
    action === 'authority'
      ? `once ${join(directory, 'ca.pem')} is appended to the ca.pem of every machine and client`
      : 'with the package of MemDB installed on each machine';
  return `${action === 'renew' ? 'Renewed the certificates in' : 'Wrote'} ${folders}.
${room}The certificates expire on ${machines[0].expiresAt.slice(0, 10)}${aliases.length === 0 ? '' : `, and also name ${aliases.join(', ')}`}.
Keep ${directory} secret and safe: --add and --renew need it, and its ca.key belongs on none of the machines.

Next, ${condition}:`;
}
