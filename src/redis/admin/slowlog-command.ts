import { textBytes } from '@memdb/protocol';
import type { SlowRequest } from '../../inspection/slow-log.js';
import { ownerOfApplicationKey, ownerOfKey } from '../../model/key-owner.js';
import { type Arguments, integerOf, wrongArity } from '../commands/core/arguments.js';
import { OK, RedisError, type Reply } from '../commands/core/reply.js';
import { helpOf, subcommandOf } from '../commands/core/subcommands.js';
import type { ClientKey } from '../endpoint/password.js';
import type { AllEndpoints, Caller, ClusterQuery } from './all-endpoints.js';

const DEFAULT_COUNT = 10n;
const BAD_COUNT = 'ERR count should be greater than or equal to -1';

/** The slow requests that the asker may see, newest first. */
export const LIST_SLOW_REQUESTS: ClusterQuery<SlowRequest[]> = {
  name: 'slowlog get',
  isByAddress: true,
  answer: ({ slowLog, clusterWideId }, { key, range }) =>
    slowLog
      .list(ownerOfKey(key))
      .filter((request) => range.has(request.key.database) && mayRead(key, request))
      .map((request) => ({ ...request, id: clusterWideId(request.id) })),
};

export const RESET_SLOW_LOG: ClusterQuery<null> = {
  name: 'slowlog reset',
  isByAddress: true,
  answer({ slowLog }, { key }) {
    slowLog.resetFor(ownerOfKey(key));
    return null;
  },
};

/** Runs SLOWLOG over the logs of all nodes. Throws RedisError. */
export function runSlowLogCommand(endpoints: AllEndpoints, caller: Caller, args: Arguments): Reply | Promise<Reply> {
  const subcommand = subcommandOf('slowlog', args);
  if (subcommand === 'HELP') return helpOf('slowlog');
  if (subcommand === 'RESET') return endpoints.ask(RESET_SLOW_LOG, caller, []).then(() => OK);
  if (args.length > 2) throw wrongArity('slowlog|get');
  const count = args.length === 1 ? DEFAULT_COUNT : integerOf(args[1], BAD_COUNT);
  if (count < -1n) throw new RedisError(BAD_COUNT);
  return endpoints.ask(LIST_SLOW_REQUESTS, caller, []).then((logs) => {
    const requests = newestFirst(logs);
    if (subcommand === 'LEN') return requests.length;
    return requests.slice(0, count === -1n ? undefined : Number(count)).map((one) => entryOf(one, caller));
  });
}

/** Merges the logs by the times at which their requests ended. Each keeps its own order, even if its clock was set back. */
function newestFirst(logs: readonly SlowRequest[][]): SlowRequest[] {
  const dated = logs.flatMap((log) => {
    let endMs = Number.POSITIVE_INFINITY;
    return log.map((request) => {
      endMs = Math.min(endMs, request.atMs + request.tookMs);
      return { request, endMs };
    });
  });
  return dated.sort((one, other) => other.endMs - one.endMs).map(({ request }) => request);
}

/** A request about a whole database shows to its own client key, and to those that may read all of that database. */
function mayRead({ id, rights }: ClientKey, { key, clientKey }: SlowRequest): boolean {
  if (rights === undefined) return true;
  // A removed application may have had the same databases.
  if (rights.grants.application !== undefined) return ownerOfApplicationKey(clientKey) === rights.owner;
  if (key.name === '') return clientKey === id || rights.allowsAll('read', key.database);
  const name = textBytes(key.name);
  return key.isCounter ? rights.allowsCounter('read', name) : rights.allowsKeyIn('read', key.database, name);
}

/** Clients expect Redis's six fields, so what MemDB adds is a last word of the command, in parentheses. */
function entryOf(request: SlowRequest, { range }: Caller): Reply {
  const { id, atMs, tookMs, operation, key, stages, error, clientKey, address, clientName } = request;
  const notes = [
    `db ${range.numberOf(key.database)}`,
    `client key ${clientKey}`,
    ...(stages === '' ? [] : [`stages: ${stages}`]),
    ...(error === undefined ? [] : [`error ${error}`]),
  ];
  const name = key.name === '' ? [] : [key.isCut ? `${key.name}...` : key.name];
  const words = [operation.toUpperCase(), ...name, `(${notes.join('; ')})`];
  return [id, Math.floor(atMs / 1000), Math.round(tookMs * 1000), words, address, clientName];
}
