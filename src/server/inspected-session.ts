import { Feature, PROTOCOL_VERSION, type ReportedConnection, type ServerHandshakeResult } from '@memdb/protocol';
import type { ClientConnection } from '../inspection/client-connection.js';
import { operationOf } from '../model/operation-table.js';
import type { Turn } from '../ports/turn.js';
import type { Session } from './session.js';

/** What an operator sees of a client's connection in MemDB's own protocol. */
export class InspectedSession implements ClientConnection {
  readonly protocol = 'memdb';
  readonly clientKey: string;
  readonly command: undefined = undefined;
  readonly inspects: boolean;
  readonly #format: number | undefined;
  readonly #session: Session;
  readonly #turn: Turn;

  constructor(
    session: Session,
    { keyId, features, version }: Pick<ServerHandshakeResult, 'keyId' | 'features' | 'version'>,
    turn: Turn,
  ) {
    this.#session = session;
    this.clientKey = keyId;
    this.inspects = (features & Feature.inspects) !== 0;
    this.#format = version === PROTOCOL_VERSION ? undefined : version;
    this.#turn = turn;
  }

  describe(): ReportedConnection {
    const { remote: address, acceptedMs, lastRequestMs, lastOpcode, requests, unsentBytes } = this.#session;
    const { nowMs } = this.#turn;
    return {
      protocol: this.protocol,
      address,
      clientKey: this.clientKey,
      clientName: '',
      ageMs: Math.round(nowMs - acceptedMs),
      idleMs: Math.round(nowMs - Math.max(acceptedMs, lastRequestMs)),
      requests,
      lastOperation: operationOf(lastOpcode)?.name ?? '',
      unsentBytes,
      format: this.#format,
    };
  }

  close(reason: string): void {
    this.#session.close('info', 'session-ended', reason);
  }
}
