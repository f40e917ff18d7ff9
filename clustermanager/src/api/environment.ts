import type { OpenAPIHono } from '@hono/zod-openapi';
import type { Context } from 'hono';
import type { Principal } from '../auth/tokens.js';
import type { Actor } from '../events/audit-log.js';
import type { Exchange } from '../platform/exchange.js';

/** The bindings and variables of Hono's request context. */
export interface ApiEnvironment {
  Bindings: {
    readonly incoming?: { readonly url?: string; readonly socket: { readonly remoteAddress?: string } };
    readonly outgoing?: Exchange;
  };
  Variables: {
    actor: Actor;
    principal: Principal;
    /** The kind of route, which selects the format of error responses; undefined for admin routes. */
    kind?: 'data' | 'commands';
  };
}

export type Api = OpenAPIHono<ApiEnvironment>;

export type DataRequest = Context<ApiEnvironment>;
