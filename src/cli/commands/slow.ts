import { clusterSlowRequests, type SlowRequest } from '@memdb/client/tools';
import type { Command } from 'commander';
import { addDataOptions, callOptions, withAdmin } from '../cluster/connection.js';
import type { PlaceOptions } from '../cluster/place.js';
import { ReportFilter } from '../cluster/report-filter.js';
import type { CliContext } from '../context/cli-context.js';
import { addFilterOptions } from './database-option.js';
import { keyText, limitOption, noteMissing, numberText } from './report-text.js';

interface SlowOptions extends PlaceOptions {
  readonly limit?: number;
}

const REQUESTS_SHOWN = 20;

/** `memdb slow`: the latest slow requests of all nodes. */
export function registerSlow(program: Command, context: CliContext): void {
  const command = program
    .command('slow')
    .description('print the latest slow requests with key, client and stages, the newest first (needs the admin key)')
    .addOption(limitOption(`the most requests to print (default: ${REQUESTS_SHOWN})`));
  addDataOptions(addFilterOptions(command)).action(async (options: SlowOptions) => {
    await withAdmin(context, options, async (client) => {
      const filter = await ReportFilter.of(client, options);
      const slow = await clusterSlowRequests(client, callOptions(options));
      const chosen = filter.select(slow.requests);
      const requests = chosen.slice(0, options.limit ?? REQUESTS_SHOWN);
      const none = `no request that a node remembers took ${slow.thresholdMs} ms or more (the setting log.slow)\n`;
      noteMissing(context.report, slow.missing);
      context.report.result(
        { ...slow, requests: filter.documents(requests) },
        chosen.length === 0 ? none : requests.map((request) => requestText(request, filter)).join(''),
      );
    });
  });
}

function requestText(request: SlowRequest, filter: ReportFilter): string {
  const { atMs, tookMs, operation, database, clientKey, clientName, address, node, stages, error } = request;
  const subject = [
    operation,
    ...(request.key === '' ? [] : [keyText(request)]),
    filter.prefixIn(database) === '' ? `in database ${filter.nameOf(database)}` : 'in the main store',
  ].join(' ');
  const lines = [
    `${new Date(atMs).toISOString()}  ${numberText(tookMs)} ms  ${subject}`,
    `  client  ${clientKey}${clientName === '' ? '' : ` (${clientName})`} from ${address} at node ${node}`,
    ...(stages === '' ? [] : [`  stages  ${stages}`]),
    ...(error === undefined ? [] : [`  error   ${error}`]),
  ];
  return `${lines.join('\n')}\n`;
}
