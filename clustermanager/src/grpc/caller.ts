import { type ContextKey, createContextKey } from '@connectrpc/connect';
import type { Exchange } from '../api/environment.js';

/** Who a call comes from. */
export interface Caller {
  /** Whom the token stands for. */
  name: string;
  /** When the token ends, Unix milliseconds; undefined: never. */
  expiresAtMs: number | undefined;
  /** Holds the room for long values until the client has taken the response. */
  readonly exchange: Exchange | undefined;
}

export const callerKey: ContextKey<Caller> = createContextKey<Caller>({
  name: '',
  expiresAtMs: undefined,
  exchange: undefined,
});
