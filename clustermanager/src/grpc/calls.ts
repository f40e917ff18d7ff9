import {
  ConnectError,
  type ConnectRouterOptions,
  createConnectRouter,
  createContextValues,
  type Interceptor,
} from '@connectrpc/connect';
import type { UniversalHandler, UniversalServerRequest, UniversalServerResponse } from '@connectrpc/connect/protocol';
import type { DataContext } from '../api/data/data-context.js';
import type { Exchange } from '../api/environment.js';
import { principalOf } from '../api/guards.js';
import { ApiError, problemOf } from '../api/problem.js';
import { BODY_BYTES_MAX, LONG_BYTES_MIN } from '../limits.js';
import { type Caller, callerKey } from './caller.js';
import { callError } from './failures.js';
import { Health } from './generated/grpc/health/v1/health_pb.js';
import { ServerReflection } from './generated/grpc/reflection/v1/reflection_pb.js';
import { KeyValue } from './generated/memdb_pb.js';
import { healthService } from './health.js';
import { keyValueService } from './key-value.js';
import { reflectionService } from './reflection.js';

/** Answers a call. The exchange holds the room for long values. */
export type Call = (
  request: UniversalServerRequest,
  exchange: Exchange | undefined,
) => Promise<UniversalServerResponse>;

/** All calls by their paths, in the protocols that `options` leaves on. */
export function createCalls(
  context: DataContext,
  options: Pick<ConnectRouterOptions, 'grpc' | 'shutdownSignal'>,
): ReadonlyMap<string, Call> {
  // A condition with a misspelt name must not become a write without one.
  const jsonOptions = { ignoreUnknownFields: false };
  // Compressing would hold up everything else, and a short request could become a long one.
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

/** Lets nobody in without a token for data, and bounds what is read of a request. */
function guarded(handler: UniversalHandler, context: DataContext): Call {
  const bytesMax = 2 * context.options.valueBytesMax + BODY_BYTES_MAX;
  const isLasting = handler.method.methodKind === 'server_streaming';
  return (request, exchange) => {
    const caller: Caller = { name: '', expiresAtMs: undefined, exchange };
    // The error of a body is answered in the terms of each protocol.
    async function* body(): AsyncGenerator<Uint8Array> {
      try {
        const principal = principalOf(request.header.get('Authorization') ?? undefined, context, ['client', 'admin']);
        caller.name = principal.name;
        caller.expiresAtMs = principal.expiresAtMs;
        // Not a loop over it: that would close the connection after a failure.
        const source = (request.body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
        let bytes = 0;
        for (let next = await source.next(); next.done !== true; next = await source.next()) {
          bytes += next.value.length;
          if (bytes > bytesMax) {
            throw new ApiError(413, 'body-too-large', `This request has at most ${bytesMax} bytes (limits.max_value).`);
          }
          context.room.hold(exchange, next.value.length);
          yield next.value;
        }
        // A watch lasts: with the few bytes of its request it would be the oldest holder, and the first to be cut off.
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
