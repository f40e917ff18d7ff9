import type { DatabaseRange } from '../../model/database-range.js';
import { rangeOf } from '../../model/rights.js';
import { type Arguments, integerOf, optionOf, printableArgument, syntaxError } from '../commands/core/arguments.js';
import { RedisError } from '../commands/core/reply.js';
import type { ClusterQuery } from './all-endpoints.js';
import type { ClientInfo } from './client-info.js';

/**
 * The lines of CLIENT LIST, whose arguments are none, `TYPE type` or `ID id...`. A restricted key sees the connections
 * that use it, and those of the keys that it oversees.
 */
export const LIST_CLIENTS: ClusterQuery<string> = {
  name: 'client list',
  isByAddress: true,
  answer({ clients }, { key, range }, filter) {
    const visible = clients().filter(
      ({ state }) => state.key?.id === key.id || key.rights?.oversees(rangeOf(state.key?.rights)) !== false,
    );
    return visible
      .filter(parseClientFilter(filter))
      .map((client) => clientLine(client, range))
      .join('');
  },
};

function parseClientFilter([word, ...values]: Arguments): (client: ClientInfo) => boolean {
  if (word === undefined) return () => true;
  if (optionOf(word) === 'ID' && values.length > 0) {
    const ids = new Set(values.map((id) => Number(integerOf(id, 'ERR Invalid client ID'))));
    return ({ state }) => ids.has(state.id);
  }
  if (optionOf(word) !== 'TYPE' || values.length !== 1) syntaxError();
  return typeFilter(values[0]);
}

/** The filter `TYPE name` of CLIENT LIST and CLIENT KILL. Throws RedisError. */
export function typeFilter(name: string): (client: ClientInfo) => boolean {
  const type = optionOf(name);
  if (!['NORMAL', 'PUBSUB', 'MASTER', 'REPLICA', 'SLAVE'].includes(type)) {
    throw new RedisError(`ERR Unknown client type '${printableArgument(name)}'`);
  }
  return (client) => type === (isSubscriber(client) ? 'PUBSUB' : 'NORMAL');
}

export function isSubscriber({ channels, patterns, shards }: ClientInfo): boolean {
  return channels + patterns + shards > 0;
}

/** One line of CLIENT LIST for a reader with this range. Fields for Redis buffers that MemDB lacks are 0, since clients expect them. */
export function clientLine(client: ClientInfo, range: DatabaseRange): string {
  const { state, queued, inputBytes, outputBytes } = client;
  const flags = `${client.isMonitor ? 'O' : ''}${isSubscriber(client) ? 'P' : ''}${queued === undefined ? '' : 'x'}${client.isBlocked ? 'b' : ''}${client.tracking.flags}${state.isReadOnly ? 'r' : ''}`;
  const fields = {
    id: state.id,
    addr: state.remote,
    name: state.name,
    age: Math.floor(client.ageMs / 1000),
    idle: Math.floor(client.idleMs / 1000),
    flags: flags === '' ? 'N' : flags,
    db: range.numberOf(state.database),
    sub: client.channels,
    psub: client.patterns,
    ssub: client.shards,
    multi: queued?.commands ?? -1,
    qbuf: inputBytes,
    'qbuf-free': 0,
    'argv-mem': 0,
    'multi-mem': queued?.bytes ?? 0,
    obl: 0,
    oll: 0,
    omem: outputBytes,
    'tot-mem': inputBytes + outputBytes + (queued?.bytes ?? 0),
    cmd: client.lastCommand,
    user: state.key?.id ?? '',
    redir: client.tracking.redirect,
    resp: state.version,
    'lib-name': state.library,
    'lib-ver': state.libraryVersion,
  };
  const texts = Object.entries(fields).map(([name, value]) => `${name}=${value}`);
  return `${texts.join(' ')}\n`;
}
