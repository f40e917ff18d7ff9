import type { Client } from '@memdb/client';
import { type ClientActivity, type ClusterActivity, clusterActivity, type HotKey } from '@memdb/client/tools';
import { MemDbError } from '@memdb/protocol';
import type { Command } from 'commander';
import { escapeControlCharacters } from '../../model/control-characters.js';
import { StopRequest } from '../../terminal/stop-request.js';
import { textTable } from '../../terminal/text-table.js';
import { addDataOptions, callOptions, withAdmin } from '../cluster/connection.js';
import type { PlaceOptions } from '../cluster/place.js';
import { ReportFilter } from '../cluster/report-filter.js';
import type { CliContext } from '../context/cli-context.js';
import { addFilterOptions } from './database-option.js';
import { keyText, limitOption, missingText, noteMissing, numberText } from './report-text.js';

interface TopOptions extends PlaceOptions {
  readonly once?: boolean;
  readonly limit?: number;
}

const REFRESH_MS = 1000;
const KEYS_SHOWN = 12;
const NAMES_SHOWN = 3;
/** Moves the cursor to the top left, and erases the screen from there. */
const CLEAR_SCREEN = '\x1b[H\x1b[J';

/** `memdb top`: what takes the time. */
export function registerTop(program: Command, context: CliContext): void {
  const command = program
    .command('top')
    .description('show the hottest keys, and operations and errors by client key, until Ctrl-C (needs the admin key)')
    .option('--once', 'print one report and end, as with --json or into a pipe')
    .addOption(limitOption(`the most keys to show, up to 50 (default: ${KEYS_SHOWN}; with --json all)`));
  addDataOptions(addFilterOptions(command)).action(async (options: TopOptions) => {
    const { report, io } = context;
    await withAdmin(context, options, async (client) => {
      const filter = await ReportFilter.of(client, options);
      const activity = await readActivity(client, filter, options);
      if (io.outputIsTerminal && !report.json && options.once !== true)
        return showLive(client, filter, activity, options, context);
      noteMissing(report, activity.missing);
      report.result(
        { ...activity, keys: filter.documents(activity.keys.slice(0, options.limit)) },
        activityText(activity, filter, options),
      );
    });
  });
}

async function readActivity(client: Client, filter: ReportFilter, options: TopOptions): Promise<ClusterActivity> {
  const activity = await clusterActivity(
    client,
    callOptions(options),
    options.app === undefined
      ? undefined
      : {
          name: options.app,
          hasKey: (key) => filter.select([key]).length > 0,
          hasClientKey: (id) => filter.hasClientKey(id),
        },
  );
  return { ...activity, keys: filter.select(activity.keys) };
}

async function showLive(
  client: Client,
  filter: ReportFilter,
  first: ClusterActivity,
  options: TopOptions,
  { io }: CliContext,
): Promise<void> {
  const screenOf = (activity: ClusterActivity): string =>
    activityText(activity, filter, options) + missingText(activity.missing);
  // The cluster may come back, and an operator is watching for that.
  const screenOfError = (error: unknown): string => {
    if (error instanceof MemDbError) return `No node answers: ${error.message}\n`;
    throw error;
  };
  const stop = new StopRequest();
  let isStopped = false;
  const stopped = stop.requested.then(() => {
    isStopped = true;
  });
  try {
    for (let screen = screenOf(first); !isStopped;) {
      io.writeOutput(CLEAR_SCREEN + escapeControlCharacters(screen));
      await Promise.race([io.pause(REFRESH_MS), stopped]);
      if (!isStopped) screen = await readActivity(client, filter, options).then(screenOf, screenOfError);
    }
  } finally {
    stop.close();
  }
}

function activityText(
  { clients, keys }: ClusterActivity,
  filter: ReportFilter,
  { limit = KEYS_SHOWN }: TopOptions,
): string {
  if (clients.length === 0) return 'no operations in the last seconds\n';
  const total = (of: (client: ClientActivity) => number): string =>
    numberText(clients.reduce((sum, client) => sum + of(client), 0));
  const [operations, errors] = [total((one) => one.operationsPerSecond), total((one) => one.errorsPerSecond)];
  const clientRows = clients.map((client) => [
    client.clientKey || '-',
    ...rateCells(client),
    numberText(client.errorsPerSecond),
    [namesText(client.operations), namesText(client.errors)].filter((text) => text !== '').join('; '),
  ]);
  const keyRows = keys.slice(0, limit).map((key) => [...rateCells(key), filter.nameOf(key.database), keyText(key)]);
  return [
    `${operations} operations and ${errors} errors a second\n`,
    textTable([['CLIENT_KEY', 'OPS/S', 'WRITES/S', 'AVG_MS', 'ERRORS/S', 'MOSTLY'], ...clientRows]),
    keys.length === 0 ? 'no key stands out\n' : textTable([['OPS/S', 'WRITES/S', 'AVG_MS', 'DB', 'KEY'], ...keyRows]),
  ].join('\n');
}

function rateCells({ operationsPerSecond, writesPerSecond, averageMs }: HotKey | ClientActivity): string[] {
  return [operationsPerSecond, writesPerSecond, averageMs].map(numberText);
}

function namesText(rates: ClientActivity['errors']): string {
  return rates
    .slice(0, NAMES_SHOWN)
    .map(({ name, perSecond }) => `${name} ${numberText(perSecond)}`)
    .join(', ');
}
