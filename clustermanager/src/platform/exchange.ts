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
