import { type ReportedConnection, textBytes } from '@memdb/protocol';
import type { ClientConnection } from '../../inspection/client-connection.js';
import type { Inspection } from '../../inspection/inspection.js';
import { keyInDatabase } from '../../inspection/named-key.js';
import { latin1Of } from '../../model/page.js';
import type { LogLevel } from '../../ports/telemetry.js';
import type { Arguments } from '../commands/core/arguments.js';
import { firstKeyOf } from '../commands/core/command-facts.js';
import { EncodedReply, RedisError } from '../commands/core/reply.js';
import { findCommand } from '../commands/table.js';
import type { ClientInfo } from './client-info.js';
import { isSubscriber } from './client-list.js';
import type { ConnectionTraffic } from './connection-traffic.js';

/** The parts of a Redis connection that are inspected. */
export interface InspectedParts {
  readonly session: {
    readonly facts: ClientInfo;
    readonly commands: number;
    close(level: LogLevel, reason: string): void;
  };
  readonly state: ClientInfo['state'];
  readonly runner: Pick<ClientInfo, 'lastCommand'>;
  readonly traffic: ConnectionTraffic;
  readonly onCrossSlot: (client: ClientInfo) => void;
}

/** An error's text begins with its code. That of a script may begin with anything. */
const ERROR_CODE = /^[A-Z]{1,16}(?=\s|$)/;

/** Libraries such as ioredis ask for this at each connection, and ignore the refusal. Their program sees no error. */
const EXPECTED_REFUSAL = "err unknown subcommand 'maint_notifications'";

const [ERROR_MARK] = Buffer.from('-');

/** What an operator sees of a Redis connection. */
export class InspectedRedisSession implements ClientConnection {
  readonly protocol = 'redis';
  readonly #inspection: Inspection;
  readonly #parts: InspectedParts;

  constructor(inspection: Inspection, parts: InspectedParts) {
    this.#inspection = inspection;
    this.#parts = parts;
  }

  get clientKey(): string {
    return this.#parts.state.key?.id ?? '';
  }

  get command(): string {
    return this.#parts.runner.lastCommand;
  }

  describe(): ReportedConnection {
    const { facts, commands } = this.#parts.session;
    const { remote, name, database, library, libraryVersion } = facts.state;
    return {
      protocol: this.protocol,
      address: remote,
      clientKey: this.clientKey,
      clientName: name,
      ageMs: Math.round(facts.ageMs),
      idleMs: Math.round(facts.idleMs),
      requests: commands,
      lastOperation: facts.lastCommand === 'NULL' ? '' : facts.lastCommand,
      unsentBytes: facts.outputBytes,
      database,
      library: `${library} ${libraryVersion}`.trim(),
      state: facts.isBlocked ? 'blocked' : isSubscriber(facts) ? 'subscribed' : facts.queued && 'transaction',
    };
  }

  close(reason: string): void {
    this.#parts.session.close('info', reason);
  }

  /** Counts the error reply whose text begins at `bytes[start]`. */
  onErrorReply(number: number, bytes: Uint8Array, start: number): void {
    const code = errorCodeAt(bytes, start);
    this.#parts.traffic.onError(number, code);
    if (!isExpectedRefusalAt(bytes, start)) this.#inspection.countError(this, code);
    if (code === 'CROSSSLOT') this.#parts.onCrossSlot(this.#parts.session.facts);
  }

  /** Notes the end of a command that did not take the fast path, with its reply or failure. Hot path. */
  onCommandEnded(name: string, args: Arguments, startedMs: number, outcome: unknown): void {
    if (Array.isArray(outcome) && findCommand(name)?.name === 'exec') this.#onExecReplies(outcome);
    if (!this.#inspection.isSlowSince(startedMs)) return;
    const command = findCommand(name);
    // A blocking pop waits on purpose.
    if (command === undefined || command.flags.includes('blocking')) return;
    this.#inspection.onSlowCommand(this, startedMs, () => ({
      key: keyInDatabase(this.#parts.state.database, textBytes(firstKeyOf(command, args) ?? '')),
      operation: command.name,
      stages: '',
      error: outcome instanceof RedisError ? errorCodeOf(outcome.message) : undefined,
    }));
  }

  #onExecReplies(replies: readonly unknown[]): void {
    for (const reply of replies) {
      const code = codeIfError(reply);
      if (code !== undefined) this.#parts.traffic.onErrorInExec(code);
      if (code === 'CROSSSLOT') this.#parts.onCrossSlot(this.#parts.session.facts);
    }
  }
}

function codeIfError(reply: unknown): string | undefined {
  if (reply instanceof RedisError) return errorCodeOf(reply.message);
  return reply instanceof EncodedReply && reply.bytes[0] === ERROR_MARK ? errorCodeAt(reply.bytes, 1) : undefined;
}

function isExpectedRefusalAt(bytes: Uint8Array, start: number): boolean {
  const end = Math.min(start + EXPECTED_REFUSAL.length, bytes.length);
  return latin1Of(bytes, start, end).toLowerCase() === EXPECTED_REFUSAL;
}

function errorCodeAt(bytes: Uint8Array, start: number): string {
  return errorCodeOf(latin1Of(bytes, start, Math.min(start + 17, bytes.length)));
}

function errorCodeOf(text: string): string {
  return ERROR_CODE.exec(text)?.[0] ?? 'ERR';
}
