import {
  type ConnectRouterOptions,
  createConnectRouter,
  createContextValues,
  type Interceptor,
} from '@connectrpc/connect';
import type { UniversalHandler } from '@connectrpc/connect/protocol';
import { bearerToken } from '../auth/tokens.js';
import { checkBodyLength, principalOf, rejectIfShuttingDown } from '../data/admission.js';
import type { DataContext } from '../data/data-context.js';
import { BODY_BYTES_MAX, GRPC_OPEN_STREAMS_MAX, RESERVATION_BYTES_MIN } from '../limits.js';
import type { Call } from '../platform/exchange.js';
import { throwTruncatedBody } from '../requests/problem.js';
import { type Caller, callerKey } from './caller.js';
import { limitDeadline } from './deadline.js';
import { toGrpcError } from './failures.js';
import { Health } from './generated/grpc/health/v1/health_pb.js';
import { ServerReflection } from './generated/grpc/reflection/v1/reflection_pb.js';
import { KeyValue } from './generated/memdb_pb.js';
import { healthService } from './health.js';
import { keyValueService } from './key-value.js';
import { checkBatchBody, jsonDecoder } from './messages.js';
import { reflectionService } from './reflection.js';

/** Builds the handlers of all gRPC methods, keyed by URL path. `options` selects the protocols that they speak. */
export function createCalls(
  context: DataContext,
  options: Pick<ConnectRouterOptions, 'grpc'> = {},
): ReadonlyMap<string, Call> {
  // Unknown fields are skipped, since each would be kept as an object.
  const binaryOptions = { readUnknownFields: false };
  // No compression: it would block the event loop, and a short request could expand into a huge one.
  const shared = { ...options, acceptCompression: [], binaryOptions, shutdownSignal: context.stopping };
  // A condition with a misspelt name must not become a write without one.
  const jsonOptions = { ignoreUnknownFields: false, textDecoder: jsonDecoder };
  const router = createConnectRouter({ ...shared, jsonOptions, interceptors: [mapErrors] });
  router.service(KeyValue, keyValueService(context));
  const calls = new Map<string, Call>();
  const add = ({ requestPath, method }: UniversalHandler, call: Call, path = requestPath): void => {
    calls.set(path, (request, exchange) => {
      limitDeadline(request.header, method.methodKind === 'unary');
      return call(request, exchange);
    });
  };
  for (const handler of router.handlers) add(handler, withAuthAndSizeLimit(handler, context));
  const open = createConnectRouter({ ...shared, readMaxBytes: BODY_BYTES_MAX });
  open.service(Health, healthService(context)).service(ServerReflection, reflectionService);
  const count = { streams: 0 };
  for (const handler of open.handlers) {
    const call = handler.method.methodKind === 'unary' ? handler : limitOpenStreams(handler, count);
    add(handler, call);
    // Older tools ask for reflection under its former name, with the same messages.
    if (handler.service === ServerReflection) add(handler, call, handler.requestPath.replace('.v1.', '.v1alpha.'));
  }
  return calls;
}

/** Wraps a streaming handler that needs no token, to limit how many such streams are open at once. */
function limitOpenStreams(handler: UniversalHandler, count: { streams: number }): Call {
  return async (request, exchange) => {
    // Clients of all three protocols report this status as `UNAVAILABLE`.
    if (count.streams >= GRPC_OPEN_STREAMS_MAX) return { status: 503 };
    if (exchange !== undefined) count.streams++;
    exchange?.once('close', () => count.streams--);
    return await handler(request);
  };
}

/** Wraps a gRPC handler so that it requires a bearer token and limits the size of the request. */
function withAuthAndSizeLimit(handler: UniversalHandler, context: DataContext): Call {
  const bytesMax = 2 * context.options.valueBytesMax + BODY_BYTES_MAX;
  const { input } = handler.method;
  const isBatch = input.fields.some(({ fieldKind }) => fieldKind === 'list');
  const isServerStream = handler.method.methodKind === 'server_streaming';
  return (request, exchange) => {
    const authorization = request.header.get('Authorization') ?? undefined;
    const caller: Caller = { principal: undefined, token: bearerToken(authorization), exchange };
    // The checks run while the body is read, since Connect then reports their errors in the caller's protocol.
    async function* body(): AsyncGenerator<Uint8Array> {
      try {
        caller.principal = await principalOf(authorization, context, ['client', 'admin']);
        rejectIfShuttingDown(context);
        // Not `for await`, which would close the connection after a failure.
        const source = (request.body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
        const pieces: Uint8Array[] = [];
        let bytes = 0;
        const read = (): Promise<IteratorResult<Uint8Array>> => source.next().catch(throwTruncatedBody);
        for (let next = await read(); next.done !== true; next = await read()) {
          bytes += next.value.length;
          checkBodyLength(bytes, bytesMax);
          context.budget.reserve(exchange, next.value.length);
          if (isBatch) pieces.push(next.value);
          else yield next.value;
        }
        if (isBatch) {
          const whole = Buffer.concat(pieces.splice(0));
          checkBatchBody(whole, request.header.get('Content-Type') ?? '', input);
          yield whole;
        }
        // A watch lives long. If it kept the few bytes of its request, it would be the oldest holder and evicted first.
        if (isServerStream && bytes < RESERVATION_BYTES_MIN && exchange !== undefined) context.budget.release(exchange);
      } catch (error) {
        throw toGrpcError(error);
      }
    }
    const contextValues = createContextValues().set(callerKey, caller);
    return handler({ ...request, body: body(), contextValues });
  };
}

const mapErrors: Interceptor = (next) => (request) =>
  next(request).catch((error: unknown) => {
    throw toGrpcError(error);
  });
