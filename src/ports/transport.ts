/** Host and port of a listener or peer. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Byte-stream connections. A handler is called synchronously, but never from inside its own call to the transport. */
export interface Transport {
  /** Starts to accept connections. `ready` is called once, with the bound address (port 0 is replaced) or an error. */
  listen(
    address: Address,
    accept: (connection: Connection) => ConnectionHandler,
    ready: (error: Error | undefined, bound: Address) => void,
  ): Listener;
  /** Opens a connection. The handler gets `onOpen` when it is up, and `onClose` when it failed or ended. */
  connect(address: Address, handler: ConnectionHandler): Connection;
}

export interface Listener {
  /** Stops accepting; connections that are open stay open. */
  close(done?: () => void): void;
}

export interface ConnectionHandler {
  onOpen?(): void;
  /**
   * `bytes[start, end)` arrived and is valid during this call only. The handler may overwrite `bytes[0, start)`:
   * the transport leaves headroom there so that a partial frame can be moved in front of what follows it.
   */
  onData(bytes: Uint8Array, view: DataView, start: number, end: number): void;
  /** Called when all output that `Connection.write` had to buffer has been sent. */
  onDrain?(): void;
  /**
   * The peer has closed its sending side, and may still read. A handler with this method may keep writing, and must
   * end the connection itself. Without it, or if the transport cannot detect a half-close, the connection closes.
   */
  onEnd?(): void;
  /** Called exactly once, as the last event, when the connection has closed or could not be established. */
  onClose(error?: Error): void;
}

export interface Connection {
  readonly remote: Address;
  /**
   * Sends `bytes[start, end)`. Returns true if the buffer may be reused at once. Returns false if the connection
   * retains it; the caller must then not change it until `onSent` is called. `onSent` is called at most once, possibly
   * also after true, and possibly never. On a closed connection this does nothing and returns true.
   */
  write(bytes: Uint8Array, start: number, end: number, onSent?: () => void): boolean;
  /** Bytes accepted by `write` that the kernel has not taken yet. */
  retainedBytes(): number;
  /** Total bytes handed to the kernel for sending so far, including the sent part of an unfinished write. */
  takenBytes(): number;
  /** Stops calling `onData` until `resume`, which applies backpressure to the peer. */
  pause(): void;
  resume(): void;
  /** Sends the buffered output, then closes the connection. */
  end(): void;
  /** Closes the connection at once and drops buffered output. `onClose` follows in a later event loop iteration. */
  destroy(): void;
}
