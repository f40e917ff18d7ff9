import { universalServerRequestFromFetch, universalServerResponseToFetch } from '@connectrpc/connect/protocol';
import type { MiddlewareHandler } from 'hono';
import { createCalls } from '../../grpc/calls.js';
import type { Api, ApiEnvironment } from '../environment.js';
import type { DataContext } from './data-context.js';

/**
 * Adds the calls of gRPC as far as HTTP/1.1 carries them: in the protocols gRPC-web, for browsers, and Connect. `before` runs before
 * each of them.
 */
export function addCalls(app: Api, context: DataContext, before: readonly MiddlewareHandler<ApiEnvironment>[]): void {
  for (const [path, call] of createCalls(context, { grpc: false })) {
    app.use(path, ...before);
    app.post(path, async (request) => {
      const asked = universalServerRequestFromFetch(request.req.raw, { httpVersion: '1.1' });
      return universalServerResponseToFetch(await call(asked, request.env?.outgoing));
    });
  }
}
