import { textBytes } from '@memdb/protocol';
import type { Broker, Listener } from '../../messages/broker.js';
import { TopicKind } from '../../messages/interests.js';
import { channelSpaceOf } from '../../model/channel-space.js';
import type { DatabaseRange } from '../../model/database-range.js';
import { rangeOf } from '../../model/rights.js';
import type { Turn } from '../../ports/turn.js';
import { type Arguments, optionOf } from '../commands/core/arguments.js';
import type { Command } from '../commands/core/command.js';
import { fitsArity, usedKeysOf } from '../commands/core/command-facts.js';
import { CommandRights } from '../commands/core/command-rights.js';
import { RedisError, Status } from '../commands/core/reply.js';
import { findCommand } from '../commands/table.js';
import type { ConnectionState } from '../endpoint/connection-state.js';
import type { ClientKey } from '../endpoint/password.js';
import type { RespRequest } from '../endpoint/resp-reader.js';

/** A command as it travels to the monitors. `isWhole`: nothing is cut off, so all its keys are known. */
export type Seen = readonly [
  atMs: number,
  database: number,
  remote: string,
  keyId: string,
  isWhole: boolean,
  words: Arguments,
  /** Of the sender's key. */
  atomicFrom?: number,
  /** Empty unless the sender has connected to a shard's port. */
  shardAddress?: string,
];

const SHOWN_BYTES_MAX: number = 64 * 1024;
const REDACTED = '(redacted)';
const ESCAPES: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '\n': 'n',
  '\r': 'r',
  '\t': 't',
  '\x07': 'a',
  '\b': 'b',
};

/** MONITOR. Each endpoint sends its commands to the nodes that have a monitor, which apply their readers' rights. */
export class Monitors {
  /** False while no node has a monitor. Hot path. */
  mayBeOn = false;
  readonly #broker: Broker;
  readonly #turn: Turn;

  constructor(broker: Broker, turn: Turn) {
    this.#broker = broker;
    this.#turn = turn;
    broker.watchPeerTopics((_peer, topic) => {
      this.mayBeOn ||= topic === TopicKind.monitor;
    });
  }

  /** Returns the function that ends it. `fail` takes an unexpected error, which must not reach the peer or client that has sent the command. */
  add(reader: ConnectionState, show: (line: Status) => void, fail: (error: unknown) => void): () => void {
    const listener: Listener = {
      onMessage: (_topic, { payload }) => {
        try {
          const seen = JSON.parse(Buffer.from(payload).toString('latin1')) as Seen;
          if (reader.shard !== undefined && reader.shard.address !== seen[7]) return;
          if (reader.key !== undefined && maySee(reader.key, seen)) show(lineOf(seen, reader.range));
        } catch (error) {
          fail(error);
        }
      },
      onGap: () => {},
    };
    this.mayBeOn = true;
    this.#broker.listen(TopicKind.monitor, listener);
    return () => this.#broker.unlisten(TopicKind.monitor, listener);
  }

  /** Undefined for a command that is left out: an unknown or administrative one may hold a password. */
  describe(state: ConnectionState, request: RespRequest): Seen | undefined {
    const { database, remote, key } = state;
    this.mayBeOn = this.#broker.hasListeners(TopicKind.monitor);
    const command = this.mayBeOn ? findCommand(request.word(0)) : undefined;
    if (key === undefined || command === undefined || command.flags.includes('admin')) return undefined;
    if (!fitsArity(command.arity, request.count)) return undefined;
    // On the fast path, rights are checked only after the command has begun.
    if (isRefused(state, command, request)) return undefined;
    const words: string[] = [];
    let isWhole = true;
    for (let at = 0, left = SHOWN_BYTES_MAX; at < request.count && isWhole; at++) {
      left -= request.lengths[at] + 3;
      isWhole = left >= 0;
      words.push(isWhole ? withoutSecret(command, at, request.word(at)) : `(${request.count - at} more)`);
    }
    return [
      this.#turn.wallMs,
      database,
      remote,
      key.id,
      isWhole,
      words,
      rangeOf(key.rights).first,
      state.shard?.address ?? '',
    ];
  }

  report(seen: Seen): void {
    this.#broker.notify(TopicKind.monitor, textBytes(JSON.stringify(seen)));
  }
}

function isRefused({ key, database, range }: ConnectionState, command: Command, request: RespRequest): boolean {
  if (key?.rights === undefined) return false;
  // A command that names a database has taken the slow path if its numbers were translated, and was checked there.
  if (command.databaseArguments !== undefined && !range.isAll) return false;
  return new CommandRights(key.rights, database, undefined, range).missing(command, request.arguments()) !== undefined;
}

/** In a malformed HELLO the password may stand anywhere. */
function withoutSecret({ publicWords }: Command, at: number, word: string): string {
  return at === 0 || publicWords === undefined || publicWords.includes(optionOf(word)) ? word : REDACTED;
}

/** A restricted key sees its own commands, and those of others that name only what it may read. A script may use more. */
function maySee({ id, rights }: ClientKey, seen: Seen): boolean {
  const [, database, , keyId, isWhole, [name, ...args], first = 0] = seen;
  if (rights === undefined || rights.oversees({ first }) || keyId === id) return true;
  const command = findCommand(name);
  if (command === undefined || command.group === 'scripting' || !isWhole) return false;
  if (command.flags.includes('pubsub'))
    return first === channelSpaceOf(rights) && rights.allowsName('read', textBytes(args[0]));
  try {
    const { read = [], written = [], writtenDatabase = database } = usedKeysOf(command, args, database);
    const allows = (keys: Arguments, where: number): boolean =>
      keys.every((key) => rights.allowsKeyIn('read', where, textBytes(key)));
    return read.length + written.length !== 0 && allows(read, database) && allows(written, writtenDatabase);
  } catch (error) {
    if (error instanceof RedisError) return false;
    throw error;
  }
}

function lineOf([atMs, database, remote, , , words]: Seen, range: DatabaseRange): Status {
  const escaped = (one: string): string => `\\${ESCAPES[one] ?? `x${one.charCodeAt(0).toString(16).padStart(2, '0')}`}`;
  const quoted = words.map((word) => `"${word.replace(/[^ -~]|["\\]/g, escaped)}"`);
  return new Status(`${(atMs / 1000).toFixed(6)} [${range.numberOf(database)} ${remote}] ${quoted.join(' ')}`);
}
