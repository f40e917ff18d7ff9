import type { UniversalServerRequest, UniversalServerResponse } from '@connectrpc/connect/protocol';

/** The parts of Node.js's response object that are used here, common to HTTP/1.1 and HTTP/2. */
export interface Exchange {
  /** Whether the response has been destroyed. HTTP/1.1 only; HTTP/2 has `stream.destroyed` instead. */
  readonly destroyed?: boolean;
  readonly stream?: { readonly destroyed: boolean };
  once(event: 'close', callback: () => void): unknown;
  destroy(): unknown;
}

/** Handles a gRPC call. Memory for large values stays reserved until the HTTP response `exchange` closes. */
export type Call = (
  request: UniversalServerRequest,
  exchange: Exchange | undefined,
) => Promise<UniversalServerResponse>;

/** What the checks of a gRPC call need of its request. */
export interface CallRequest {
  readonly authorization: string | undefined;
  readonly contentType: string;
  readonly exchange: Exchange | undefined;
  /** Passes the pieces of the body to `take`. Resolves with false if the body is cut off, and rejects if `take` throws. */
  readonly read: (take: (piece: Uint8Array) => void) => Promise<boolean>;
}

/** Handles a unary call in plain gRPC. `timeout` is its header `grpc-timeout`. After a failure there is no `reply`. */
export type UnaryCall = (
  request: CallRequest,
  timeout: string | undefined,
) => Promise<{ readonly reply: Buffer | undefined; readonly trailers: Readonly<Record<string, string>> }>;
