import { create, type DescMethod, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { createContextValues } from '@connectrpc/connect';
import { parseTimeout, setTrailerStatus } from '@connectrpc/connect/protocol-grpc';
import type { DataContext } from '../data/data-context.js';
import type { UnaryCall } from '../platform/exchange.js';
import { type CallContext, callerKey } from './caller.js';
import { pastDeadline, toGrpcError, unparsableError, withReadableMessage } from './failures.js';
import { KeyValue } from './generated/memdb_pb.js';
import { intakeOf } from './intake.js';
import { keyValueService } from './key-value.js';
import { ENVELOPE_BYTES, READ_OPTIONS } from './messages.js';

type Method = (request: unknown, call: CallContext) => Promise<MessageInitShape<DescMethod['output']>>;

const SUCCESS = { 'grpc-status': '0' };

/**
 * The unary methods in plain gRPC, by URL path. Connect would serve them too, at several times the CPU time, since it builds
 * generators, abort signals and `Headers` for each call. Hot path.
 */
export function createUnaryCalls(context: DataContext): ReadonlyMap<string, UnaryCall> {
  const service = keyValueService(context) as unknown as Record<string, Method>;
  return new Map(
    KeyValue.methods
      .filter(({ methodKind }) => methodKind === 'unary')
      .map((method) => [
        `/${KeyValue.typeName}/${method.name}`,
        unaryCall(method, service[method.localName] as Method, context),
      ]),
  );
}

function unaryCall(method: DescMethod, run: Method, context: DataContext): UnaryCall {
  const { output } = method;
  const { world } = context;
  const intake = intakeOf(method, context);
  return async (request, timeout) => {
    let endMs: number | undefined;
    try {
      const { timeoutMs, error } = parseTimeout(timeout ?? null, Number.POSITIVE_INFINITY);
      if (error !== undefined) throw error;
      endMs = timeoutMs === undefined ? undefined : world.monotonicMs() + timeoutMs;
      const { caller, message: asked } = await intake(request);
      const call: CallContext = {
        values: createContextValues().set(callerKey, caller),
        timeoutMs: () => (endMs === undefined ? undefined : endMs - world.monotonicMs()),
      };
      const message = toBinary(output, create(output, await run(decode(method, asked), call)));
      const reply = Buffer.allocUnsafe(ENVELOPE_BYTES + message.length);
      reply[0] = 0;
      reply.writeUInt32BE(message.length, 1);
      reply.set(message, ENVELOPE_BYTES);
      return { reply, trailers: SUCCESS };
    } catch (error) {
      // The operation's own timer counts whole milliseconds.
      const isLate = endMs !== undefined && endMs - world.monotonicMs() < 1;
      const status = setTrailerStatus(new Headers(), isLate ? pastDeadline(toGrpcError(error)) : toGrpcError(error));
      return { reply: undefined, trailers: Object.fromEntries(withReadableMessage(status)) };
    }
  };
}

function decode({ input }: DescMethod, message: Buffer): unknown {
  try {
    return fromBinary(input, message, READ_OPTIONS);
  } catch {
    throw unparsableError();
  }
}
