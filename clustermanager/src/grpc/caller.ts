import { type ContextKey, createContextKey } from '@connectrpc/connect';
import type { Exchange } from '../platform/exchange.js';

/** The sender of a gRPC call. */
export interface Caller {
  /** The caller's name, taken from its bearer token. */
  name: string;
  /** The bearer token that the caller sent. */
  readonly token: string | undefined;
  /** The call's HTTP response. Memory reserved for the call is released when it closes. */
  readonly exchange: Exchange | undefined;
}

export const callerKey: ContextKey<Caller> = createContextKey<Caller>({
  name: '',
  token: undefined,
  exchange: undefined,
});
