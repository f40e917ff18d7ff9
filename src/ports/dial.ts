import type { Address } from './transport.js';

/** Connections of the command line to other programs' servers. A node uses `Transport`. */

export interface DialedAddress extends Address {
  /** A Unix socket, in the place of host and port. */
  readonly path?: string | undefined;
  /** Undefined for a connection in the clear. */
  readonly tls?: DialedTls | undefined;
}

/** The authority, and a client's certificate and key, are in PEM. */
export interface DialedTls {
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
  /** A name that the server's certificate may have in the place of `host`. */
  readonly name?: string;
  /** What of the server's certificate is not checked. */
  readonly unchecked?: 'name' | 'all';
}

export interface DialHandler {
  /** The handler may keep `bytes`. */
  onData(bytes: Buffer): void;
  /** Called once, as the last event, also if the connection was never established. */
  onClose(error?: Error): void;
}

export interface DialedConnection {
  /** May be called at once. `bytes` must not change afterwards. */
  write(bytes: Uint8Array): void;
  destroy(): void;
}

export type Dial = (address: DialedAddress, handler: DialHandler) => DialedConnection;
