import { type Arguments, integerOf, optionOf, printableArgument, syntaxError } from '../commands/arguments.js';
import { RedisError } from '../commands/reply.js';

/** The settings of one client connection. */
interface ClientSettings {
  readonly id: number;
  readonly remote: string;
  readonly name: string;
  readonly database: number;
  readonly key: { readonly id: string } | undefined;
  readonly version: number;
  readonly isReadOnly: boolean;
  readonly library: string;
  readonly libraryVersion: string;
}

/** What CLIENT LIST and CLIENT INFO report about a connection. */
export interface ClientInfo {
  readonly state: ClientSettings;
  readonly ageMs: number;
  readonly idleMs: number;
  readonly lastCommand: string;
  readonly channels: number;
  readonly patterns: number;
  readonly shards: number;
  readonly isBlocked: boolean;
  /** The number and size of the commands queued since MULTI; undefined outside a transaction. */
  readonly queued: { readonly commands: number; readonly bytes: number } | undefined;
  /** Bytes received from the client whose commands have not started yet. */
  readonly inputBytes: number;
  readonly outputBytes: number;
  /** Closes the connection at once. */
  readonly close: (reason: string) => void;
}

/** The reply to CLIENT LIST, whose `filter` is empty, `TYPE type` or `ID id...`. Throws RedisError. */
export function clientList(clients: readonly ClientInfo[], filter: Arguments): string {
  return clients.filter(parseClientFilter(filter)).map(clientLine).join('');
}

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
export function typeFilter(name: Uint8Array): (client: ClientInfo) => boolean {
  const type = optionOf(name);
  if (!['NORMAL', 'PUBSUB', 'MASTER', 'REPLICA', 'SLAVE'].includes(type)) {
    throw new RedisError(`ERR Unknown client type '${printableArgument(name)}'`);
  }
  return (client) => type === (isSubscriber(client) ? 'PUBSUB' : 'NORMAL');
}

export function isSubscriber({ channels, patterns, shards }: ClientInfo): boolean {
  return channels + patterns + shards > 0;
}

/** Formats one line of CLIENT LIST. Fields for Redis buffers that MemDB lacks are 0, since clients expect them. */
function clientLine(client: ClientInfo): string {
  const { state, queued, inputBytes, outputBytes } = client;
  const flags = `${isSubscriber(client) ? 'P' : ''}${queued === undefined ? '' : 'x'}${client.isBlocked ? 'b' : ''}${state.isReadOnly ? 'r' : ''}`;
  const fields = {
    id: state.id,
    addr: state.remote,
    name: state.name,
    age: Math.floor(client.ageMs / 1000),
    idle: Math.floor(client.idleMs / 1000),
    flags: flags === '' ? 'N' : flags,
    db: state.database,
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
    redir: -1,
    resp: state.version,
    'lib-name': state.library,
    'lib-ver': state.libraryVersion,
  };
  const texts = Object.entries(fields).map(([name, value]) => `${name}=${value}`);
  return `${texts.join(' ')}\n`;
}
