import { type ApplicationSummary, EVICTION_POLICIES, summarizeApplication } from '@memdb/protocol';
import { type Command, Option } from 'commander';
import { formatBytesCompact } from '../../model/byte-text.js';
import { findApplication, type RegistryView } from '../../provisioning/application-registry.js';
import {
  type Applications,
  type Described,
  type NewApplicationSettings,
  requireApplication,
  type WithUrls,
  warningsOf,
} from '../../provisioning/applications.js';
import { singleNodeAdvice } from '../../provisioning/redis-url.js';
import { spareRoomText } from '../../provisioning/spare-room.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { textTable } from '../../terminal/text-table.js';
import { applicationsAt, urlLines } from '../cluster/application-access.js';
import { addDataOptions, type DataOptions, findCluster, withAdmin } from '../cluster/connection.js';
import { type CliContext, confirm, makeProgressPrinter } from '../context/cli-context.js';

interface AppOptions extends DataOptions, NewApplicationSettings {
  readonly finish?: true;
  readonly yes?: true;
}

type Work = (applications: Applications, name: string, options: AppOptions) => Promise<void>;

const HEAD = ['application', 'state', 'used', 'limit', 'eviction', 'databases'];
/** Long enough for a cluster that is still forming. */
const TIMEOUT_MS = 20_000;
/** How long `create` waits for the end of a removal, and `remove` for progress. */
const REMOVAL_WAIT_MS = 120_000;

/** `memdb app create|list|show|set|rotate|remove`. */
export function registerApp(program: Command, context: CliContext): void {
  const app = program
    .command('app')
    .description('give an application its access key, its data and its limit (needs the admin key)');
  const add = (usage: string, description: string, work: Work): Command => {
    const command = addDataOptions(app.command(usage).description(description), { timeout: '20s' });
    return command.action(async () => {
      const options = { timeout: TIMEOUT_MS, ...command.opts<AppOptions>() };
      const url = (await findCluster(options.url, context.io)).urlFor('admin');
      await withAdmin(context, options, (client) =>
        work(applicationsAt(url, client, context.io, options.timeout), command.args[0], options),
      );
    });
  };
  const memory = (): Option => new Option('--memory <size>', 'the most that it may store, such as 512MiB');
  const eviction = (): Option =>
    new Option('--eviction <policy>', 'what its Redis store may evict at that limit').choices(EVICTION_POLICIES);
  add('create <name>', 'make an application, and print its URLs', async (applications, name, options) => {
    const progress = makeProgressPrinter(context);
    await applications.registry.until((view) => {
      if (!findApplication(view, name)?.removal || view.absent.length > 0) return true;
      progress(`waiting for the removal of the earlier ${name}`);
      return false;
    }, REMOVAL_WAIT_MS);
    const created = await applications.create(name, options);
    noteRoom(created, context);
    await printUrls(created, applications, context);
  })
    .addOption(memory().makeOptionMandatory())
    .addOption(eviction())
    .option('--databases <count>', 'how many databases its Redis store has, from 1 to 16 (default: 16)', Number)
    .option('--take-over <key>', 'give it the databases and the data of this access key with atomic_from');
  add('list', 'list the applications', async ({ registry }) => {
    const view = await registry.read();
    const applications = view.newest.all.map((one) => summarizeApplication(one, view.newest));
    const text = applications.length === 0 ? 'no application; memdb app create makes one\n' : tableOf(applications);
    context.report.result({ applications, warnings: warn(warningsOf(view), context) }, text);
  });
  add('show <name>', 'print the state and the URLs of an application', async (applications, name) => {
    const shown = await applications.show(name);
    if (!context.report.json)
      context.report.note(
        tableOf([shown]) + oldConnectionsText(shown, 'these connections still use the earlier secret'),
      );
    await printUrls(shown, applications, context);
  });
  add(
    'set <name>',
    'change the limit, the eviction or the number of databases',
    async (applications, name, options) => {
      const changed = await applications.set(name, options);
      if (options.memory !== undefined) noteRoom(changed, context);
      print(changed, tableOf([changed]), context);
    },
  )
    .addOption(memory())
    .addOption(eviction())
    .option(
      '--databases <count>',
      'how many databases its Redis store has; those that it gives back must be empty',
      Number,
    );
  add('rotate <name>', 'issue a second secret, and print its URLs', async (applications, name, { finish }) => {
    if (finish) {
      const finished = await applications.finishRotation(name);
      const closed = oldConnectionsText(finished, 'these connections still used it');
      return print(finished, `the earlier secret of ${name} has ended\n${closed}`, context);
    }
    await printUrls(await applications.rotate(name), applications, context);
    if (!context.report.json)
      context.report.note(`memdb: once all programs use these, run: memdb app rotate ${name} --finish`);
  }).option('--finish', 'end the earlier secret, and name the connections that still use it');
  add('remove <name>', 'close the connections of an application, and delete its data', (applications, name, { yes }) =>
    remove(applications, name, yes === true, context),
  ).option('--yes', 'do not ask');
}

async function remove(applications: Applications, name: string, yes: boolean, context: CliContext): Promise<void> {
  const { registry } = applications;
  let view = await registry.read();
  const usedBytes = (): number => view.newest.usedBytes[name];
  if (findApplication(view, name) === undefined) requireApplication(view, name);
  await confirm(`Remove ${name}, and delete its ${formatBytesCompact(usedBytes())} of data for good?`, yes, context);
  const removed = await applications.remove(name);
  context.partlyDone = 'the nodes go on deleting by themselves; `memdb app list` shows it';
  const isEmptied = (now: RegistryView): boolean =>
    !findApplication(now, name)?.removal || [...now.byNode.values()].every(({ emptied }) => emptied.includes(name));
  for (let before = -1; before !== usedBytes();) {
    before = usedBytes();
    view = await registry.until(isEmptied, REMOVAL_WAIT_MS);
    if (isEmptied(view))
      return print(removed, `${name} is removed, and the nodes that answer have deleted its data\n`, context);
  }
  throw new CliError(
    'timeout',
    ExitCode.failed,
    `${name} is revoked, but not all of its data is deleted yet; see memdb status`,
  );
}

function oldConnectionsText({ oldConnections = [] }: Described, heading: string): string {
  const rows = oldConnections.map(({ address, node, protocol, idleMs, clientName }) => [
    address,
    `${node}`,
    protocol,
    `${Math.floor(idleMs / 1000)}s`,
    clientName || '-',
  ]);
  return rows.length === 0
    ? ''
    : `${heading}:\n${textTable([['address', 'node', 'protocol', 'idle', 'name'], ...rows])}`;
}

async function printUrls(shown: WithUrls, { registry }: Applications, context: CliContext): Promise<void> {
  if (shown.redisUrl === null) shown.warnings.push('there is no URL for Redis clients, since redis.listen is "off"');
  print(shown, urlLines(shown), context);
  if (context.report.json) return;
  // The URLs are out, so a failure here must not fail the command.
  const view = await registry.read().catch(() => undefined);
  const advice = view && singleNodeAdvice(shown.name, view);
  if (advice !== undefined) context.report.note(`memdb: ${advice}`);
}

function noteRoom({ room }: Described, { report }: CliContext): void {
  if (room !== undefined && !report.json) report.note(`memdb: ${spareRoomText(room)}`);
}

function print(described: Described, text: string, context: CliContext): void {
  warn(described.warnings, context);
  context.report.result(described, text);
}

function warn(warnings: string[], { report }: CliContext): string[] {
  for (const warning of warnings) report.note(`memdb: warning: ${warning}`);
  return warnings;
}

function tableOf(all: readonly ApplicationSummary[]): string {
  const rows = all.map(({ name, state, usedBytes, limitBytes, eviction, databases }) => [
    name,
    state,
    formatBytesCompact(usedBytes),
    formatBytesCompact(limitBytes),
    eviction,
    `${databases}`,
  ]);
  return textTable([HEAD, ...rows]);
}
