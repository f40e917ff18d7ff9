import type { OpenAPIHono } from '@hono/zod-openapi';
import type { Actor } from '../audit-log.js';

/** The response to a request, as Node.js has it. */
export interface Exchange {
  /** Whether it is over, in HTTP/1.1; in HTTP/2 its stream tells. */
  readonly destroyed?: boolean;
  readonly stream?: { readonly destroyed: boolean };
  once(event: 'close', callback: () => void): unknown;
  destroy(): unknown;
}

/** What hono carries along with a request. */
export interface ApiEnvironment {
  Bindings: {
    readonly incoming?: { readonly socket: { readonly remoteAddress?: string } };
    readonly outgoing?: Exchange;
  };
  Variables: {
    actor: Actor;
    /** Of a request for data: in the terms of HTTP, or as commands of Redis. */
    kind?: 'data' | 'commands';
  };
}

export type Api = OpenAPIHono<ApiEnvironment>;
