import type { OpenAPIHono } from '@hono/zod-openapi';
import type { Actor } from '../audit-log.js';

/** The parts of Node.js's response object that are used here, common to HTTP/1.1 and HTTP/2. */
export interface Exchange {
  /** Set in HTTP/1.1. HTTP/2 has `stream.destroyed` instead. */
  readonly destroyed?: boolean;
  readonly stream?: { readonly destroyed: boolean };
  once(event: 'close', callback: () => void): unknown;
  destroy(): unknown;
}

/** What hono carries along with a request. */
export interface ApiEnvironment {
  Bindings: {
    readonly incoming?: { readonly url?: string; readonly socket: { readonly remoteAddress?: string } };
    readonly outgoing?: Exchange;
  };
  Variables: {
    actor: Actor;
    /** Set by the guard of the data routes. It selects the format of errors. */
    kind?: 'data' | 'commands';
  };
}

export type Api = OpenAPIHono<ApiEnvironment>;
