import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Address, Connection, Listener, Transport } from '../../ports/transport.js';
import type { Turn } from '../../ports/turn.js';
import { AUTH_TIMEOUT_MS, type ClientKey, isKeyStillConfigured } from '../endpoint/password.js';
import type { SentinelView } from './live-nodes.js';
import { SentinelSession, type SentinelSessionContext } from './sentinel-session.js';

export interface SentinelServerOptions
  extends Pick<SentinelSessionContext, 'requiresPassword' | 'view' | 'proposerOf' | 'errors'> {
  readonly transport: Transport;
  readonly telemetry: Telemetry;
  readonly turn: Turn;
  readonly clientKeys: () => readonly ClientKey[];
  readonly connectionsMax: () => number;
}

/** Accepts the connections of Redis clients that ask which node to use (docs/design/sentinel.md). */
export class SentinelServer {
  readonly #options: SentinelServerOptions;
  readonly #context: SentinelSessionContext;
  /** Maps each session to the time when it was accepted. */
  readonly #sessions: Map<SentinelSession, number> = new Map();
  #listener: Listener | undefined;
  #nextId = 1;

  constructor(options: SentinelServerOptions) {
    this.#options = options;
    const { telemetry } = options;
    telemetry.gauge('sentinel_connections', 'Open connections to the Sentinel port.', () => this.#sessions.size);
    const failures: Counter = telemetry.counter(
      'sentinel_authentication_failures_total',
      'Wrong passwords at the Sentinel port.',
    );
    this.#context = {
      ...options,
      onAuthenticationFailed: () => failures.value++,
      onClosed: (session) => this.#sessions.delete(session),
    };
  }

  /** Starts to accept connections. `ready` gets the bound address, or the error. */
  listen(address: Address, ready: (error: Error | undefined, bound: Address) => void): void {
    this.#listener = this.#options.transport.listen(address, (connection) => this.#accept(connection), ready);
  }

  onView(view: SentinelView): void {
    for (const session of this.#sessions.keys()) session.onView(view);
  }

  /** Closes the connections that have not authenticated in time, or whose key was removed. */
  closeUnauthorizedSessions(): void {
    const { turn, clientKeys } = this.#options;
    const keys = clientKeys();
    for (const [session, acceptedMs] of this.#sessions) {
      const { key, isAuthenticated } = session.state;
      const isLate = !isAuthenticated && turn.nowMs - acceptedMs > AUTH_TIMEOUT_MS;
      if (isLate || (key !== undefined && !isKeyStillConfigured(key, keys))) session.end();
    }
  }

  stop(): void {
    this.#listener?.close();
    this.#listener = undefined;
    for (const session of this.#sessions.keys()) session.end();
  }

  #accept(connection: Connection): SentinelSession {
    const session = new SentinelSession(this.#nextId++, connection, this.#context);
    this.#sessions.set(session, this.#options.turn.nowMs);
    if (this.#sessions.size > this.#options.connectionsMax()) session.end('ERR max number of clients reached');
    return session;
  }
}
