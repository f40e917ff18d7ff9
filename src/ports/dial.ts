import type { Address } from './transport.js';

/** Connections of the command line to other programs' servers. A node uses `Transport`. */

export interface DialedAddress extends Address {
  /** Undefined for a connection in the clear. The authority, and a client's certificate and key, are in PEM. */
  readonly tls?: { readonly ca?: Buffer; readonly cert?: Buffer; readonly key?: Buffer } | undefined;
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
