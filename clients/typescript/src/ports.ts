/**
 * The client's interfaces to the outside world. They match the server's ports, so that one simulated clock, network
 * and random source can drive nodes and clients together. They are repeated here because the client depends only on
 * the protocol package.
 */

import type { KeyAgreement } from '@memdb/protocol';

export interface Clock {
  /** Milliseconds, fractional, from an arbitrary origin; never goes back. */
  monotonicMs(): number;
  /** The wall-clock time in Unix milliseconds. */
  wallMs?(): number;
}

/** An opaque handle of a running timer. */
export interface Timer {
  readonly timerBrand?: never;
}

export interface Timers {
  /** Calls `callback` once, no earlier than `delayMs` milliseconds from now. */
  start(delayMs: number, callback: () => void): Timer;
  /** Stops a timer; stopping one that fired or was stopped does nothing. */
  stop(timer: Timer): void;
  /** Calls `callback` at the end of the current turn of the event loop, before any other event is handled. */
  endOfTurn(callback: () => void): void;
}

export interface Random {
  /** A uniform unsigned 32-bit integer. Not for secrets. */
  uint32(): number;
  /** Fills `bytes` with random data, which is cryptographically strong outside a simulator. */
  fill(bytes: Uint8Array): void;
}

/** Host and port of a node. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface ConnectionHandler {
  /** Called when the TCP connection is established; a TLS handshake may follow before `onOpen`. */
  onReached?(): void;
  onOpen?(): void;
  /**
   * `bytes[start, end)` arrived and is valid during this call only. The handler may overwrite `bytes[0, start)`:
   * that space is left free so that a partial frame can be moved directly before its continuation.
   */
  onData(bytes: Uint8Array, view: DataView, start: number, end: number): void;
  /** Called when all buffered output has been handed to the kernel. */
  onDrain?(): void;
  /** Called exactly once, as the last callback, when the connection has closed or the dial has failed. */
  onClose(error?: Error): void;
}

export interface Connection {
  /**
   * Sends `bytes[start, end)`. Returns true if the buffer may be reused at once. Returns false if the connection
   * retains it; then the caller must not write to it before `onLeft` is called. `onLeft` is called at most once,
   * possibly also after a true result, and possibly never.
   */
  write(bytes: Uint8Array, start: number, end: number, onLeft?: () => void): boolean;
  /** Bytes accepted by `write` that the kernel has not taken yet. */
  retainedBytes(): number;
  /** Total bytes that the kernel has taken. It also grows while the rest of a large write is still waiting. */
  takenBytes(): number;
  /** Sends the buffered output, then closes the connection. */
  end(): void;
  /** Closes the connection at once and drops buffered output. `onClose` follows in a later event loop iteration. */
  destroy(): void;
}

export interface Transport {
  /** Opens a connection. Calls the handler's `onOpen` once it is established, and `onClose` when it fails or ends. */
  connect(address: Address, handler: ConnectionHandler): Connection;
}

export interface ClientPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly transport: Transport;
  /** The default is tweetnacl's, with keys from `random`. */
  readonly keyAgreement?: KeyAgreement | undefined;
}
