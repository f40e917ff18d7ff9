import { type ContextKey, createContextKey } from '@connectrpc/connect';
import type { Exchange } from '../platform/exchange.js';

/** The sender of a call. */
export interface Caller {
  /** The name in its token. */
  name: string;
  /** Its bearer token. */
  readonly token: string | undefined;
  /** Holds the call's reservation in `MemoryBudget` until the client has read the response. */
  readonly exchange: Exchange | undefined;
}

export const callerKey: ContextKey<Caller> = createContextKey<Caller>({
  name: '',
  token: undefined,
  exchange: undefined,
});
