import { byteText, formatDurationMs, RespParser, type RespValue } from '@memdb/protocol';
import type { Dial, DialedConnection, DialHandler } from '../../ports/dial.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import { errorOf, listOf, textOf, type Words } from '../replies.js';
import type { RedisAddress } from './redis-address.js';
import { nameOfServer } from './redis-address.js';

export interface RedisPorts {
  readonly dial: Dial;
  readonly timers: Pick<Timers, 'start' | 'stop'>;
  /** Unix milliseconds. */
  readonly nowMs: () => number;
}

export function pause({ timers }: Pick<RedisPorts, 'timers'>, milliseconds: number): Promise<void> {
  return new Promise((resolve) => timers.start(milliseconds, resolve));
}

export const CLOSED_BY_SERVER = 'it closed the connection';

/** A failure of a Redis server, or of the connection to it. */
export class SourceError extends CliError {
  /** The server's error reply, or what happened to the connection. */
  readonly reason: string;

  constructor(address: RedisAddress, reason: string, cause?: unknown) {
    const message = `the Redis at ${nameOfServer(address)} failed: ${reason}${adviceFor(reason, address)}`;
    super('source-failed', ExitCode.failed, message, cause);
    this.reason = reason;
  }
}

function adviceFor(reason: string, { tls, username = 'default' }: RedisAddress): string {
  const otherScheme = tls === undefined ? 'If it speaks TLS, use rediss://' : 'If it speaks no TLS, use redis://';
  if (/^NOAUTH|^WRONGPASS|invalid password/i.test(reason))
    return '. Put the password into the variable REDISCLI_AUTH, or into the URL as redis://user:password@host';
  if (reason.startsWith('NOPERM'))
    return `. Let the user read, with ACL SETUSER ${username} ~* +@read +select +cluster|slots +cluster|nodes`;
  if (/^(MOVED|ASK|CLUSTERDOWN)/.test(reason))
    return '. The Redis Cluster is moving slots: import again when it is done';
  if (reason.startsWith('it was silent')) return `. If it is only slow, give a longer --timeout. ${otherScheme}`;
  if (/self.signed certificate|unable to (verify|get local issuer)/.test(reason))
    return '. Name the file with the certificate of its authority with ?ca=FILE after the URL, or in the variable NODE_EXTRA_CA_CERTS';
  if (/altnames/.test(reason)) return '. Give the name that its certificate has with ?servername=NAME after the URL';
  if (/certificate required/.test(reason))
    return '. Name a certificate of this client with ?cert=FILE&key=FILE after the URL';
  return '';
}

interface Call {
  readonly count: number;
  readonly replies: RespValue[];
  readonly resolve: (replies: RespValue[]) => void;
  readonly reject: (error: SourceError) => void;
}

/**
 * A connection to a Redis server. It never connects again, which would hide a failure. Unlike the usual libraries, it
 * can become the link of a replica.
 */
export class RedisConnection {
  readonly address: RedisAddress;
  readonly #timers: RedisPorts['timers'];
  readonly #socket: DialedConnection;
  readonly #parser: RespParser = new RespParser();
  readonly #calls: Call[] = [];
  #receiver: DialHandler | undefined;
  #timer: Timer | undefined;
  #silenceMs: number;
  #database = 0;
  #failure: SourceError | undefined;
  /** Gets the messages of the patterns that the connection has subscribed to. */
  onMessage: ((channel: Uint8Array, payload: Uint8Array) => void) | undefined;

  private constructor(address: RedisAddress, { dial, timers }: RedisPorts) {
    this.address = address;
    this.#timers = timers;
    this.#silenceMs = address.timeoutMs;
    this.#socket = dial(address, {
      onData: (bytes) => this.#onData(bytes),
      onClose: (error) => {
        // An error for several addresses of one name has no message of its own.
        const causes: unknown[] = error instanceof AggregateError ? error.errors : [error ?? CLOSED_BY_SERVER];
        this.#fail(causes.map(messageOf).join(', '), error);
      },
    });
  }

  /** Connects, and authenticates. Rejects with SourceError. */
  static async open(address: RedisAddress, ports: RedisPorts): Promise<RedisConnection> {
    const connection = new RedisConnection(address, ports);
    const { username, password } = address;
    if (username === undefined && password === undefined) return connection;
    const secrets = [...(username === undefined ? [] : [username]), password ?? ''].map((text) => Buffer.from(text));
    const error = errorOf(await connection.attempt(['auth', ...secrets]));
    // A password that the server does not ask for does no harm.
    if (error === undefined || /no password is set|without any password configured/.test(error)) return connection;
    // To redis-cli, a single word before the @ is the password.
    if (password === undefined && errorOf(await connection.attempt(['auth', secrets[0]])) === undefined)
      return connection;
    connection.close();
    throw new SourceError(address, error);
  }

  get isClosed(): boolean {
    return this.#failure !== undefined;
  }

  /** Sends commands, and resolves with their replies, errors included. Rejects with SourceError. */
  pipeline(commands: readonly Words[]): Promise<RespValue[]> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (commands.length === 0) return Promise.resolve([]);
    return new Promise((resolve, reject) => {
      if (this.#calls.push({ count: commands.length, replies: [], resolve, reject }) === 1) this.#watchSilence();
      this.send(commands);
    });
  }

  /** Like `pipeline`, for one command. */
  readonly attempt = async (words: Words): Promise<RespValue> => (await this.pipeline([words]))[0];

  /** Like `attempt`, but an error reply is thrown as SourceError. */
  async call(...words: Words): Promise<RespValue> {
    return this.orThrow(await this.attempt(words));
  }

  /** Returns the reply. It sends nothing for the present database, since a Redis Cluster or proxy may lack `SELECT`. */
  async select(database: number): Promise<RespValue> {
    const reply = database === this.#database ? null : await this.attempt(['select', database]);
    if (errorOf(reply) === undefined) this.#database = database;
    return reply;
  }

  orThrow(reply: RespValue): RespValue {
    const error = errorOf(reply);
    if (error !== undefined) throw new SourceError(this.address, error);
    return reply;
  }

  /** Sends commands that get no reply. */
  send(commands: readonly Words[]): void {
    let text = '';
    for (const words of commands) {
      text += `*${words.length}\r\n`;
      for (const word of words) {
        const bytes = word instanceof Uint8Array ? byteText(word) : `${word}`;
        text += `$${bytes.length}\r\n${bytes}\r\n`;
      }
    }
    if (this.#failure === undefined) this.#socket.write(Buffer.from(text, 'latin1'));
  }

  /** Gives all further bytes to `receiver`, until the server is silent for `silenceMs`. No reply may be due. */
  handOver(receiver: DialHandler, silenceMs: number): void {
    if (this.#failure !== undefined) throw this.#failure;
    this.#receiver = receiver;
    this.#silenceMs = silenceMs;
    this.#watchSilence();
  }

  close(): void {
    this.#fail('the connection was closed');
  }

  #onData(bytes: Buffer): void {
    if (this.#failure !== undefined) return;
    try {
      if (this.#receiver === undefined) this.#readReplies(bytes);
      else this.#receiver.onData(bytes);
    } catch (error) {
      this.#fail(messageOf(error), error);
    }
    this.#watchSilence();
  }

  #readReplies(bytes: Buffer): void {
    this.#parser.push(bytes);
    for (let reply = this.#parser.next(); reply !== undefined; reply = this.#parser.next()) {
      const [kind, , channel, payload] = this.onMessage === undefined ? [] : listOf(reply);
      if (payload !== undefined && textOf(kind) === 'pmessage') {
        this.onMessage?.(channel as Uint8Array, payload as Uint8Array);
        continue;
      }
      const [call] = this.#calls;
      if (call === undefined) throw new Error(errorOf(reply) ?? 'it sent a reply to no command');
      if (call.replies.push(reply) === call.count) this.#calls.shift()?.resolve(call.replies);
    }
  }

  #watchSilence(): void {
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
    const isDue = this.#failure === undefined && (this.#calls.length > 0 || this.#receiver !== undefined);
    const fail = (): void => this.#fail(`it was silent for ${formatDurationMs(this.#silenceMs)}`);
    this.#timer = isDue ? this.#timers.start(this.#silenceMs, fail) : undefined;
  }

  #fail(reason: string, cause?: unknown): void {
    if (this.#failure !== undefined) return;
    const failure = new SourceError(this.address, reason, cause);
    this.#failure = failure;
    this.#watchSilence();
    this.#socket.destroy();
    for (const { reject } of this.#calls.splice(0)) reject(failure);
    this.#receiver?.onClose(failure);
  }
}
