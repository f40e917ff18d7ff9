import { DatabaseRange } from '../../model/database-range.js';
import { RELEASE } from '../../model/release.js';
import { rangeOf } from '../../model/rights.js';
import { formatAddress } from '../../ports/address.js';
import type { Address } from '../../ports/transport.js';
import type { Caller } from '../admin/all-endpoints.js';
import { roleInMap, type ShardPort, shardOf } from '../cluster/shard-port.js';
import {
  type Arguments,
  integerOf,
  OptionReader,
  optionOf,
  printableArgument,
  syntaxError,
} from '../commands/core/arguments.js';
import { prefixOfDatabase } from '../commands/core/database-prefix.js';
import { MASTER, type NodeRole } from '../commands/core/node-role.js';
import { REDIS_VERSION } from '../commands/core/redis-version.js';
import { OK, RedisError, type Reply, Status } from '../commands/core/reply.js';
import { helpOf, subcommandOf } from '../commands/core/subcommands.js';
import { type ClientKey, currentKey, keyOfPassword } from './password.js';

export interface ConnectionContext {
  readonly clientKeys: () => readonly ClientKey[];
  readonly onAuthenticationFailed: (user: string) => void;
}

const CLIENT_NAME_PATTERN = /^[!-~]*$/;
const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.';
const HELLO_WITHOUT_AUTH_ERROR =
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time';
/** The user name that is assumed when AUTH has only a password. */
const DEFAULT_USER = 'default';

/** The settings of one connection, and the commands that change them. */
export class ConnectionState {
  /** The address of the client. */
  readonly remote: string;
  /** Set if the client has connected to the port for Redis Cluster. */
  readonly shard: ShardPort | undefined;
  name = '';
  library = '';
  libraryVersion = '';
  version = 2;
  isEnding = false;
  prefix: Uint8Array = prefixOfDatabase(0n);
  /** From READONLY until READWRITE: one replica may answer the commands that only read. */
  isReadOnly = false;
  readonly #context: ConnectionContext;
  readonly #id: () => number;
  #key: ClientKey | undefined;
  #database = 0;
  #range: DatabaseRange = DatabaseRange.ALL;

  constructor(context: ConnectionContext, id: () => number, remote: Address, shard?: ShardPort) {
    this.#context = context;
    this.#id = id;
    this.remote = formatAddress(remote);
    this.shard = shard;
    this.#takeKey(undefined, 0);
  }

  /** It changes once if the connection is older than its node's membership in a cluster. */
  get id(): number {
    return this.#id();
  }

  /** The size of the names that the client has given itself. Hot path. */
  get nameBytes(): number {
    return this.name.length + this.library.length + this.libraryVersion.length;
  }

  forgetNames(): void {
    this.name = this.library = this.libraryVersion = '';
  }

  /** Only for an authenticated connection. */
  asCaller(): Caller {
    return { id: this.id, key: this.#key as ClientKey, range: this.#range, shardAddress: this.shard?.address };
  }

  get isAuthenticated(): boolean {
    return this.#key !== undefined;
  }

  /** The cluster's number of the selected database. */
  get database(): number {
    return this.#database;
  }

  get role(): NodeRole {
    return this.shard === undefined ? MASTER : roleInMap(this.shard, this.#database);
  }

  /** The databases that the client can select. */
  get range(): DatabaseRange {
    return this.#range;
  }

  /** The authentication key with which the client logged in; undefined before AUTH. */
  get key(): ClientKey | undefined {
    return this.#key;
  }

  /**
   * Takes over the rights that the connection's key has in `keys`. Returns false if the key is no longer there, or has
   * other databases under its numbers.
   */
  followKey(keys: readonly ClientKey[]): boolean {
    if (this.#key === undefined) return true;
    const current = currentKey(this.#key, keys);
    if (current === undefined || !rangeOf(current.rights).equals(rangeOf(this.#key.rights))) return false;
    this.#key = current;
    return true;
  }

  /** Runs a command that affects only the connection. SELECT has the cluster's number. */
  run(name: string, args: Arguments): Reply {
    switch (name) {
      case 'auth':
        return this.#authenticate(args);
      case 'hello':
        return this.#runHelloCommand(args);
      case 'quit':
        this.isEnding = true;
        return OK;
      case 'reset':
        this.version = 2;
        this.#takeKey(undefined, 0);
        this.name = '';
        this.isReadOnly = false;
        return new Status('RESET');
      case 'select':
        this.#selectDatabase(integerOf(args[0]));
        return OK;
      case 'readonly':
        this.isReadOnly = true;
        return OK;
      case 'readwrite':
        this.isReadOnly = false;
        return OK;
      case 'client':
        return this.#runClientCommand(args);
      default:
        throw new Error(`command ${name} has no place here`);
    }
  }

  #selectDatabase(number: bigint): void {
    this.prefix = prefixOfDatabase(number);
    this.#database = Number(number);
  }

  /** Selects the database that the key calls `number`, or else its first. */
  #takeKey(key: ClientKey | undefined, number: number): void {
    this.#key = key;
    this.#range = (this.shard === undefined ? rangeOf : shardOf)(key?.rights);
    this.#selectDatabase(BigInt(this.#range.databaseOf(number) ?? this.#range.first));
  }

  #authenticate(args: Arguments): Reply {
    if (args.length > 2) syntaxError();
    const [user, password] = args.length === 2 ? args : [undefined, args[0]];
    this.#logIn(user, password);
    return OK;
  }

  #logIn(user: string | undefined, password: string): void {
    const keys = this.#context.clientKeys();
    const id = user ?? DEFAULT_USER;
    const key =
      keyOfPassword(keys, id, password) ?? (id === DEFAULT_USER ? keyOfPassword(keys, undefined, password) : undefined);
    if (key === undefined) {
      this.#context.onAuthenticationFailed(id);
      throw new RedisError(WRONG_PASSWORD);
    }
    this.#takeKey(key, this.#range.numberOf(this.#database));
  }

  #runHelloCommand(args: Arguments): Reply {
    let { version } = this;
    const options = new OptionReader(args, 0);
    if (!options.isExhausted) {
      version = Number(integerOf(options.value(), 'ERR Protocol version is not an integer or out of range'));
      if (version !== 2 && version !== 3) throw new RedisError('NOPROTO unsupported protocol version');
    }
    let name = this.name;
    while (!options.isExhausted) {
      const args = options.value();
      const option = optionOf(args);
      if (option === 'AUTH' && options.remaining >= 2) this.#logIn(options.value(), options.value());
      else if (option === 'SETNAME' && options.remaining >= 1) name = parseClientName(options.value(), 'Client names');
      else throw new RedisError(`ERR Syntax error in HELLO option '${printableArgument(args)}'`);
    }
    if (!this.isAuthenticated) throw new RedisError(HELLO_WITHOUT_AUTH_ERROR);
    this.name = name;
    this.version = version;
    return new Map<string, Reply>([
      ['server', 'redis'],
      ['version', REDIS_VERSION],
      ['proto', version],
      ['id', this.id],
      ['mode', this.shard === undefined ? 'standalone' : 'cluster'],
      ['role', this.role.name],
      ['modules', []],
    ]);
  }

  #runClientCommand(args: Arguments): Reply {
    const [, option, value] = args;
    switch (subcommandOf('client', args)) {
      case 'HELP':
        return helpOf('client');
      case 'ID':
        return this.id;
      case 'GETNAME':
        return this.name === '' ? null : this.name;
      case 'SETNAME':
        this.name = parseClientName(option, 'Client names');
        return OK;
      case 'SETINFO': {
        const text = parseClientName(value, option.toLowerCase());
        if (optionOf(option) === 'LIB-NAME') this.library = text;
        else if (optionOf(option) === 'LIB-VER') this.libraryVersion = text;
        else throw new RedisError(`ERR Unrecognized option '${printableArgument(option)}'`);
        return OK;
      }
      case 'NO-EVICT':
      case 'NO-TOUCH':
        return ['ON', 'OFF'].includes(optionOf(option)) ? OK : syntaxError();
      default:
        throw new Error(`CLIENT ${optionOf(args[0])} has no place here`);
    }
  }
}

function parseClientName(text: string, what: string): string {
  if (!CLIENT_NAME_PATTERN.test(text))
    throw new RedisError(`ERR ${what} cannot contain spaces, newlines or special characters.`);
  return text;
}

/** The fixed fields in the Server section of INFO. */
export const SERVER_INFO: Readonly<Record<string, string>> = {
  redis_version: REDIS_VERSION,
  redis_mode: 'standalone',
  memdb_version: RELEASE,
};
