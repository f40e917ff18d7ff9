import {
  Code,
  type ConnectRouterOptions,
  createConnectRouter,
  createContextValues,
  type Interceptor,
} from '@connectrpc/connect';
import type { UniversalHandler, UniversalServerResponse } from '@connectrpc/connect/protocol';
import type { DataContext } from '../data/data-context.js';
import { BODY_BYTES_MAX, GRPC_OPEN_STREAMS_MAX } from '../limits.js';
import type { Call, CallRequest } from '../platform/exchange.js';
import { callerKey } from './caller.js';
import { limitDeadline } from './deadline.js';
import { pastDeadline, toGrpcError, withReadableMessage } from './failures.js';
import { Health } from './generated/grpc/health/v1/health_pb.js';
import { ServerReflection } from './generated/grpc/reflection/v1/reflection_pb.js';
import { KeyValue } from './generated/memdb_pb.js';
import { healthService } from './health.js';
import { intakeOf } from './intake.js';
import { keyValueService } from './key-value.js';
import { jsonDecoder, READ_OPTIONS } from './messages.js';
import { reflectionService } from './reflection.js';

/** Builds the handlers of all gRPC methods, keyed by URL path. `options` selects the protocols that they speak. */
export function createCalls(
  context: DataContext,
  options: Pick<ConnectRouterOptions, 'grpc'> = {},
): ReadonlyMap<string, Call> {
  // No compression: it would block the event loop, and a short request could expand into a huge one.
  const shared = { ...options, acceptCompression: [], binaryOptions: READ_OPTIONS, shutdownSignal: context.stopping };
  // A condition with a misspelt name must not become a write without one.
  const jsonOptions = { ignoreUnknownFields: false, textDecoder: jsonDecoder };
  const router = createConnectRouter({ ...shared, jsonOptions, interceptors: [mapErrors] });
  router.service(KeyValue, keyValueService(context));
  const calls = new Map<string, Call>();
  const add = ({ requestPath, method }: UniversalHandler, call: Call, path = requestPath): void => {
    calls.set(path, async (request, exchange) => {
      limitDeadline(request.header, method.methodKind === 'unary');
      return withReadableTrailer(await call(request, exchange));
    });
  };
  for (const handler of router.handlers) add(handler, withIntake(handler, context));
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

/** Connect sets the status in the trailer while it writes the body. */
function withReadableTrailer(response: UniversalServerResponse): UniversalServerResponse {
  const { body, trailer } = response;
  if (body === undefined || trailer === undefined) return response;
  async function* pieces(source: AsyncIterable<Uint8Array>, status: Headers): AsyncGenerator<Uint8Array> {
    yield* source;
    withReadableMessage(status);
  }
  return { ...response, body: pieces(body, trailer) };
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

/** Lets a handler's request pass the method's `Intake`. */
function withIntake(handler: UniversalHandler, context: DataContext): Call {
  const intake = intakeOf(handler.method, context);
  return (request, exchange) => {
    const { header } = request;
    const contextValues = createContextValues();
    const read: CallRequest['read'] = async (take) => {
      // Not `for await`, which would close the connection after a failure.
      const source = (request.body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
      for (;;) {
        const next = await source.next().catch(() => undefined);
        if (next === undefined || next.done === true) return next !== undefined;
        take(next.value);
      }
    };
    // The checks run while the body is read, since Connect then reports their errors in the caller's protocol.
    async function* body(): AsyncGenerator<Uint8Array> {
      const [authorization, contentType] = [header.get('Authorization') ?? undefined, header.get('Content-Type') ?? ''];
      const taken = await intake({ authorization, contentType, exchange, read }).catch((error: unknown) => {
        throw toGrpcError(error);
      });
      contextValues.set(callerKey, taken.caller);
      yield taken.body;
    }
    return handler({ ...request, body: body(), contextValues });
  };
}

const mapErrors: Interceptor = (next) => (request) =>
  next(request).catch((error: unknown) => {
    const isLate = request.signal.reason?.code === Code.DeadlineExceeded;
    throw isLate ? pastDeadline(toGrpcError(error)) : toGrpcError(error);
  });
