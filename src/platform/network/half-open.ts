import type { Socket } from 'node:net';
import { formatAddress } from '../../ports/address.js';
import type { Address } from '../../ports/transport.js';
import { remoteOf } from './socket-connection.js';

/** Timeout for a TLS handshake, which normally takes one or two round trips. */
const HANDSHAKE_TIMEOUT_MS = 5000;
/** Maximum number of unfinished TLS handshakes. Each takes 75 KiB, so this bounds their memory at 75 MiB. */
const PENDING_HANDSHAKES_MAX = 1024;

interface PendingHandshake {
  readonly socket: Socket;
  readonly timer: NodeJS.Timeout;
  /** Whether the peer has sent any bytes on this connection. */
  begun: boolean;
  /** Why the handshake failed, if known. Reported when the connection closes. */
  reason: string | undefined;
}

/**
 * Accepted connections that have not finished their TLS handshake. Each has a timeout. When there are too many, the
 * oldest is closed, since an honest handshake finishes long before it is the oldest.
 */
export class PendingTlsHandshakes {
  readonly #entries: Map<string, PendingHandshake> = new Map();
  readonly #failed: (remote: Address, reason: string) => void;

  /** `failed` is called for connections that end before they are secure, except for port checks that send nothing. */
  constructor(failed: (remote: Address, reason: string) => void) {
    this.#failed = failed;
  }

  add(socket: Socket): void {
    const remote = remoteOf(socket);
    const name = formatAddress(remote);
    const timer = setTimeout(
      () => this.#abortHandshake(name, `no handshake within ${HANDSHAKE_TIMEOUT_MS} ms`),
      HANDSHAKE_TIMEOUT_MS,
    );
    this.#entries.set(name, { socket, timer, begun: false, reason: undefined });
    socket.once('close', () => {
      const entry = this.#entries.get(name);
      if (entry?.socket !== socket) return;
      this.#stopTracking(name, entry);
      const { reason, begun } = entry;
      if (reason !== undefined) this.#failed(remote, reason);
      else if (begun) this.#failed(remote, 'closed by the peer, as by one that does not trust the certificate');
    });
    const [oldest] = this.#entries.keys();
    if (this.#entries.size > PENDING_HANDSHAKES_MAX && oldest !== undefined) {
      this.#abortHandshake(oldest, `${PENDING_HANDSHAKES_MAX} newer connections are at their handshake, too`);
    }
  }

  /** Records that the peer at `remote` has sent its first bytes, so that a close now counts as a failed handshake. */
  markFirstBytesReceived(remote: Address): void {
    const entry = this.#entries.get(formatAddress(remote));
    if (entry !== undefined) entry.begun = true;
  }

  /** Stops tracking the connection from `remote`, because its handshake is complete. */
  markComplete(remote: Address): void {
    const name = formatAddress(remote);
    const entry = this.#entries.get(name);
    if (entry !== undefined) this.#stopTracking(name, entry);
  }

  /** Records why the handshake with `remote` failed, to be reported when the connection closes. */
  recordFailureReason(remote: Address, reason: string): void {
    const entry = this.#entries.get(formatAddress(remote));
    if (entry !== undefined) entry.reason ??= reason;
  }

  #abortHandshake(name: string, reason: string): void {
    const entry = this.#entries.get(name);
    if (entry === undefined) return;
    entry.reason ??= reason;
    entry.socket.destroy();
  }

  #stopTracking(name: string, entry: PendingHandshake): void {
    clearTimeout(entry.timer);
    this.#entries.delete(name);
  }
}
