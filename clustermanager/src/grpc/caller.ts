import { type ContextKey, createContextKey, type HandlerContext } from '@connectrpc/connect';
import type { Principal } from '../auth/tokens.js';
import type { Exchange } from '../platform/exchange.js';

/** The sender of a gRPC call. */
export interface Caller {
  /** Whom the bearer token stands for; undefined until it is checked. */
  readonly principal: Principal | undefined;
  /** The bearer token that the caller sent. */
  readonly token: string | undefined;
  /** The call's HTTP response. Memory reserved for the call is released when it closes. */
  readonly exchange: Exchange | undefined;
}

/** What a unary method may use of its call. */
export type CallContext = Pick<HandlerContext, 'values' | 'timeoutMs'>;

export const callerKey: ContextKey<Caller> = createContextKey<Caller>({
  principal: undefined,
  token: undefined,
  exchange: undefined,
});

/** The sender of a call whose request has been read. */
export function principalOfCall({ values }: Pick<HandlerContext, 'values'>): Principal {
  const { principal } = values.get(callerKey);
  if (principal === undefined) throw new Error('invariant: a call is authenticated before it runs');
  return principal;
}
