import {
  ConnectError,
  type ConnectRouterOptions,
  createConnectRouter,
  createContextValues,
  type Interceptor,
} from '@connectrpc/connect';
import type { UniversalHandler, UniversalServerRequest, UniversalServerResponse } from '@connectrpc/connect/protocol';
import { checkLength } from '../api/data/bodies.js';
import type { DataContext } from '../api/data/data-context.js';
import type { Exchange } from '../api/environment.js';
import { principalOf } from '../api/guards.js';
import { problemOf } from '../api/problem.js';
import { BODY_BYTES_MAX, LONG_BYTES_MIN } from '../limits.js';
import { type Caller, callerKey } from './caller.js';
import { callError } from './failures.js';
import { Health } from './generated/grpc/health/v1/health_pb.js';
import { ServerReflection } from './generated/grpc/reflection/v1/reflection_pb.js';
import { KeyValue } from './generated/memdb_pb.js';
import { healthService } from './health.js';
import { keyValueService } from './key-value.js';
import { reflectionService } from './reflection.js';

/** Answers a call. Memory for long values is reserved in the name of `exchange`. */
export type Call = (
  request: UniversalServerRequest,
  exchange: Exchange | undefined,
) => Promise<UniversalServerResponse>;

/** All calls by path, in the protocols that `options` enables. */
export function createCalls(
  context: DataContext,
  options: Pick<ConnectRouterOptions, 'grpc' | 'shutdownSignal'>,
): ReadonlyMap<string, Call> {
  // A condition with a misspelt name must not become a write without one.
  const jsonOptions = { ignoreUnknownFields: false };
  // No compression: it would block the event loop, and a short request could expand into a huge one.
  const router = createConnectRouter({
    ...options,
    jsonOptions,
    acceptCompression: [],
    interceptors: [explainFailures(context)],
  });
  router.service(KeyValue, keyValueService(context));
  const calls = new Map(router.handlers.map((handler) => [handler.requestPath, guarded(handler, context)]));
  const open = createConnectRouter({ ...options, acceptCompression: [], readMaxBytes: BODY_BYTES_MAX });
  open.service(Health, healthService(context)).service(ServerReflection, reflectionService);
  for (const handler of open.handlers) calls.set(handler.requestPath, handler);
  return calls;
}

/** Requires a bearer token, and limits the size of the request. */
function guarded(handler: UniversalHandler, context: DataContext): Call {
  const bytesMax = 2 * context.options.valueBytesMax + BODY_BYTES_MAX;
  const isLasting = handler.method.methodKind === 'server_streaming';
  return (request, exchange) => {
    const caller: Caller = { name: '', expiresAtMs: undefined, exchange };
    // The checks run while the body is read, since Connect then reports their errors in the caller's protocol.
    async function* body(): AsyncGenerator<Uint8Array> {
      try {
        const principal = principalOf(request.header.get('Authorization') ?? undefined, context, ['client', 'admin']);
        caller.name = principal.name;
        caller.expiresAtMs = principal.expiresAtMs;
        // Not `for await`, which would close the connection after a failure.
        const source = (request.body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
        let bytes = 0;
        for (let next = await source.next(); next.done !== true; next = await source.next()) {
          bytes += next.value.length;
          checkLength(bytes, bytesMax);
          context.room.hold(exchange, next.value.length);
          yield next.value;
        }
        // A watch lives long. If it kept the few bytes of its request, it would be the oldest holder and evicted first.
        if (isLasting && bytes < LONG_BYTES_MIN && exchange !== undefined) context.room.release(exchange);
      } catch (error) {
        throw callError(error);
      }
    }
    const contextValues = createContextValues().set(callerKey, caller);
    return handler({ ...request, body: body(), contextValues });
  };
}

function explainFailures({ options }: DataContext): Interceptor {
  return (next) => async (request) => {
    try {
      return await next(request);
    } catch (error) {
      if (!(error instanceof ConnectError) && problemOf(error).problem.code === 'internal') {
        const message = error instanceof Error ? error.message : String(error);
        options.telemetry.log('error', 'request-failed', { message, path: new URL(request.url).pathname });
      }
      throw callError(error);
    }
  };
}
