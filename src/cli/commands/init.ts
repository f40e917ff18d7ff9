import { join } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { MemDbConfig } from '../../config/config.js';
import { AUTO_PROCESSES_MAX, MEMORY_BYTES_MAX, MEMORY_BYTES_MIN } from '../../config/processes.js';
import { machineBytesFor, maxMemoryOfMachine } from '../../config/resident-memory.js';
import { formatBytes, parseBytes } from '../../config/units.js';
import { showBytes } from '../../model/byte-text.js';
import { applicationBytesWithin, dataBytesWithin, PLANNED_BYTES_MAX } from '../../model/planned-shares.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliContext } from '../context/cli-context.js';
import type { FolderChange, PreparedMachine } from '../setup/cluster-folder.js';
import { type Machine, parseAliases, parseMachines, parseReplacement } from '../setup/machine.js';
import { configIn, SEEDS_MAX } from '../setup/machine-files.js';
import { type InitAction, nextSteps } from '../setup/next-steps.js';

/** With less, the runtime of a further process takes too large a part of the memory. */
const MACHINE_BYTES_PER_CORE_MIN: number = 4 * 2 ** 30;
const FIRST_APPLICATION_BYTES: number = 512 * 2 ** 20;
const NOT_FOR_PRESENT_MACHINES = ['add', 'replace', 'name', 'memory', 'machineMemory', 'machineCores', 'ipv6'];

interface InitOptions {
  readonly to: string;
  readonly name?: string;
  readonly memory?: string;
  readonly machineMemory?: string;
  readonly machineCores?: number;
  readonly ipv6?: true;
  readonly alias?: readonly string[];
  readonly dropAlias?: readonly string[];
  readonly keys?: string;
  readonly add?: true;
  readonly replace?: readonly string[];
  readonly remove?: true;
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
        'the memory of each machine, such as 4GiB, from which storage.max_memory and node.processes follow',
      ).conflicts('memory'),
    )
    .option(
      '--memory <size>',
      'or storage.max_memory itself, such as 2GiB (default: what fits the machine, up to 16 GiB)',
    )
    .option(
      '--machine-cores <count>',
      'the cores of each machine: a process runs on each, as far as each gets 4 GiB',
      parseCores,
    )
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
        'replace',
        'remove',
        'renew',
      ]),
    )
    .addOption(new Option('--add', 'add these machines to the cluster of that folder').conflicts('name'))
    .addOption(
      new Option('--replace <old=new>', "give a machine's folder and settings to its successor, or to its new address")
        .argParser((text, earlier: readonly string[] = []) => [...earlier, text])
        .conflicts(['add', 'name']),
    )
    .addOption(
      new Option('--remove', 'delete the folders of these machines, which have left the cluster').conflicts([
        ...NOT_FOR_PRESENT_MACHINES,
        'alias',
        'renew',
      ]),
    )
    .addOption(
      new Option('--renew', 'make new certificates for all machines of that folder, or for the given ones').conflicts(
        NOT_FOR_PRESENT_MACHINES,
      ),
    )
    .action(async (words: readonly string[], options: InitOptions) => {
      const action =
        (['renew', 'add', 'replace', 'remove'] as const).find((name) => options[name] !== undefined) ??
        (options.keys === undefined ? 'create' : 'authority');
      const given = parseMachines(words);
      const { machines, edited } = await prepare(given, withSize(options), context);
      const editedText =
        edited.length === 0 ? '' : `Updated the seeds in ${edited.join(', ')}. Running nodes need no change.\n`;
      const document = { directory: options.to, machines: machines.map((one) => ({ ...one })), edited: [...edited] };
      if (action === 'remove') {
        const text = `Removed ${given.map(({ host }) => host).join(', ')} from ${options.to}.\n${editedText}`;
        return context.report.result({ ...document, next: [], warnings: [] }, text);
      }
      const { config, warnings: ofSettings } = configIn(machines[0].folder, context.io);
      const room = action === 'renew' ? '' : roomText(config);
      const warnings = action === 'create' ? [...ofSettings, ...warningsAbout(machines)] : [];
      for (const warning of warnings) context.report.note(`memdb: warning: ${warning}`);
      const next = nextSteps(action, machines, applicationSize(config));
      const last =
        action === 'replace'
          ? '\nThen give the new node the place of the lost one, with memdb replace. A machine that keeps its data has other steps: docs/guide/production.md#change-a-machines-address\n'
          : '';
      context.report.result(
        { ...document, next, warnings },
        `${summary(action, machines, options.to, editedText + room)}\n\n${next.map((step) => `  ${step}\n`).join('')}${last}`,
      );
    });
}

/** Turns what is known of the machines into `storage.max_memory` and `node.processes`. */
function withSize({ machineMemory, machineCores, ...options }: InitOptions): InitOptions & { processes?: number } {
  if (machineMemory === undefined) {
    if (machineCores !== undefined)
      throw new CliError('usage', ExitCode.usage, '--machine-cores needs --machine-memory');
    return options.memory === undefined
      ? options
      : { ...options, processes: processesFor(parseBytes(options.memory) ?? 0) };
  }
  // As Kubernetes and free(1) write it, "4Gi" means "4GiB".
  const machineBytes = parseBytes(machineMemory.replace(/i$/, 'iB')) ?? 0;
  if (maxMemoryOfMachine(machineBytes) < MEMORY_BYTES_MIN) {
    const message = `--machine-memory must be a size of ${formatBytes(machineBytesFor(MEMORY_BYTES_MIN))} or more, such as 4GiB`;
    throw new CliError('usage', ExitCode.usage, message);
  }
  const byCores = Math.min(
    machineCores ?? 1,
    Math.floor(machineBytes / MACHINE_BYTES_PER_CORE_MIN),
    AUTO_PROCESSES_MAX,
  );
  const processes = Math.max(byCores, processesFor(maxMemoryOfMachine(machineBytes)));
  const bytes = Math.min(maxMemoryOfMachine(machineBytes, processes), processes * MEMORY_BYTES_MAX);
  return { ...options, processes, memory: formatBytes(bytes) };
}

function parseCores(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('It must be a whole number, such as 8.');
  return Number(text);
}

function processesFor(maxMemoryBytes: number): number {
  return Math.min(Math.max(1, Math.ceil(maxMemoryBytes / PLANNED_BYTES_MAX)), AUTO_PROCESSES_MAX);
}

function roomText({ node: { processes, listen }, storage: { memoryBytesMax: bytes } }: MemDbConfig): string {
  if (bytes === 0) return '';
  const inAll = (within: (bytes: number) => number): string => showBytes(processes * within(bytes / processes));
  const ports =
    processes === 1
      ? ''
      : ` It runs ${processes} processes, on the ports ${listen.port} to ${listen.port + processes - 1}.`;
  return `With a storage.max_memory of ${formatBytes(bytes)}, a machine has room for applications with limits of ${inAll(applicationBytesWithin)} together, or for ${inAll(dataBytesWithin)} of keys outside applications.${ports}\n`;
}

/** A limit for a first application. It fits the smallest node if the memory of the machines is not known. */
function applicationSize({ node, storage }: MemDbConfig): string {
  const bytes = applicationBytesWithin(storage.memoryBytesMax / node.processes || MEMORY_BYTES_MIN);
  return formatBytes(Math.min(FIRST_APPLICATION_BYTES, 2 ** Math.floor(Math.log2(bytes))));
}

async function prepare(
  machines: readonly Machine[],
  { to, add, replace, remove, renew, alias: aliases = [], dropAlias, keys, ...settings }: InitOptions,
  { io }: CliContext,
): Promise<FolderChange> {
  if (to === '') throw new CliError('usage', ExitCode.usage, '--to must name a folder');
  if (dropAlias !== undefined && !renew) throw new CliError('usage', ExitCode.usage, '--drop-alias needs --renew');
  if (replace !== undefined && replace.length + machines.length > 1)
    throw new CliError('usage', ExitCode.usage, '--replace takes one machine at a time, as in 10.0.0.3=10.0.0.5');
  const replacement = replace && parseReplacement(replace[0]);
  if (!renew && !replace && (machines.length === 0 || machines.length > SEEDS_MAX)) {
    const message = `name 1 to ${SEEDS_MAX} machines at a time, such as 10.0.0.1 10.0.0.2 10.0.0.3`;
    throw new CliError('usage', ExitCode.usage, message);
  }
  // Loaded here, so that `memdb --help` does without the library for certificates.
  const folder = new (await import('../setup/cluster-folder.js')).ClusterFolder(to, io);
  const hosts = machines.map(({ host }) => host);
  if (renew) return await folder.renew(hosts, aliases, dropAlias ?? []);
  if (remove) return await folder.remove(hosts);
  if (replacement) return await folder.replace(...replacement, { ...settings, aliases });
  if (add) return await folder.add(machines, { ...settings, aliases });
  return await folder.create(
    { name: 'memdb', memory: 'auto', processes: 1, ipv6: false, ...settings, founders: hosts, aliases },
    machines,
    keys,
  );
}

function warningsAbout(machines: readonly PreparedMachine[]): string[] {
  const warnings: string[] = [];
  if (machines.length < 3) warnings.push('a cluster needs three machines to survive the loss of one');
  if (new Set(machines.map(({ zone }) => zone)).size === 2)
    warnings.push('a cluster needs three zones to survive the loss of one');
  return warnings;
}

function summary(action: InitAction, machines: readonly PreparedMachine[], directory: string, details: string): string {
  const folders = machines.map(({ folder }) => folder).join(', ');
  const aliases = [...new Set(machines.flatMap((machine) => machine.aliases))];
  const condition =
    action === 'authority'
      ? `once ${join(directory, 'ca.pem')} is appended to the ca.pem of every machine and client`
      : 'with the package of MemDB installed on each machine';
  return `${action === 'renew' ? 'Renewed the certificates in' : 'Wrote'} ${folders}.
${details}The certificates expire on ${machines[0].expiresAt.slice(0, 10)}${aliases.length === 0 ? '' : `, and also name ${aliases.join(', ')}`}.
Keep ${directory} secret and safe: later changes need it, and its ca.key belongs on none of the machines.

Next, ${condition}:`;
}
