import { textBytes } from '@memdb/protocol';
import type { SlowLog, SlowRequest } from '../../inspection/slow-log.js';
import { type Arguments, integerOf, wrongArity } from '../commands/arguments.js';
import { OK, RedisError, type Reply } from '../commands/reply.js';
import { helpOf, subcommandOf } from '../commands/subcommands.js';
import type { ClientKey } from './password.js';

const DEFAULT_COUNT = 10n;
const BAD_COUNT = 'ERR count should be greater than or equal to -1';

/** Runs SLOWLOG GET, LEN or RESET for a client with this key. Throws RedisError. */
export function runSlowLogCommand(log: SlowLog, asker: ClientKey, given: Arguments): Reply {
  const subcommand = subcommandOf('slowlog', given);
  if (subcommand === 'HELP') return helpOf('slowlog');
  if (subcommand === 'RESET') {
    log.resetFor(asker.id);
    return OK;
  }
  const requests = log.list(asker.id).filter((request) => mayRead(asker, request));
  if (subcommand === 'LEN') return requests.length;
  if (given.length > 2) throw wrongArity('slowlog|get');
  const count = given.length === 1 ? DEFAULT_COUNT : integerOf(given[1], BAD_COUNT);
  if (count < -1n) throw new RedisError(BAD_COUNT);
  return requests.slice(0, count === -1n ? undefined : Number(count)).map(entryOf);
}

/** A request about a whole database shows to its own client key, and to those that may read all of that database. */
function mayRead({ id, rights }: ClientKey, { key, clientKey }: SlowRequest): boolean {
  if (rights === undefined) return true;
  if (key.name === '') return clientKey === id || rights.allowsAll('read', key.database);
  const name = textBytes(key.name);
  return key.isCounter ? rights.allowsCounter('read', name) : rights.allowsKeyIn('read', key.database, name);
}

/** Clients expect Redis's six fields, so what MemDB adds is a last word of the command, in parentheses. */
function entryOf(request: SlowRequest): Reply {
  const { id, atMs, tookMs, operation, key, stages, error, clientKey, address, clientName } = request;
  const notes = [
    `db ${key.database}`,
    `client key ${clientKey}`,
    ...(stages === '' ? [] : [`stages: ${stages}`]),
    ...(error === undefined ? [] : [`error ${error}`]),
  ];
  const name = key.name === '' ? [] : [textBytes(key.isCut ? `${key.name}...` : key.name)];
  const words = [operation.toUpperCase(), ...name, `(${notes.join('; ')})`];
  return [id, Math.floor(atMs / 1000), Math.round(tookMs * 1000), words, address, clientName];
}
