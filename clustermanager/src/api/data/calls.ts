import { universalServerRequestFromFetch, universalServerResponseToFetch } from '@connectrpc/connect/protocol';
import type { MiddlewareHandler } from 'hono';
import { createCalls } from '../../grpc/calls.js';
import type { Api, ApiEnvironment } from '../environment.js';
import type { DataContext } from './data-context.js';

/** Serves the gRPC calls over HTTP/1.1, as gRPC-web (for browsers) and Connect. `before` runs before each call. */
export function addCalls(app: Api, context: DataContext, before: readonly MiddlewareHandler<ApiEnvironment>[]): void {
  for (const [path, call] of createCalls(context, { grpc: false })) {
    app.use(path, ...before);
    app.post(path, async (request) => {
      const asked = universalServerRequestFromFetch(request.req.raw, { httpVersion: '1.1' });
      return universalServerResponseToFetch(await call(asked, request.env?.outgoing));
    });
  }
}
