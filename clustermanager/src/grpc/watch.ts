import type { MessageInitShape } from '@bufbuild/protobuf';
import { timestampFromDate } from '@bufbuild/protobuf/wkt';
import { Code, ConnectError, type HandlerContext } from '@connectrpc/connect';
import type { CollectionEvent, WatchEvent } from '@memdb/client';
import type { DataContext } from '../data/data-context.js';
import { getDataKeys } from '../data/data-keys.js';
import { streamWatchBatches, watchShutdownError } from '../data/watch-feed.js';
import { callerKey, principalOfCall } from './caller.js';
import { toGrpcError } from './failures.js';
import { WatchResponse_Kind as Kind, type WatchRequest, type WatchResponseSchema } from './generated/memdb_pb.js';

type Response = MessageInitShape<typeof WatchResponseSchema>;

const KINDS = {
  put: Kind.PUT,
  delete: Kind.DELETE,
  collection: Kind.COLLECTION,
  gap: Kind.GAP,
  synced: Kind.SYNCED,
} as const;

/** Implements the gRPC `Watch` stream. Each event is a separate message, since gRPC clients refuse long messages. */
export async function* watchCall(
  context: DataContext,
  { prefix, from, counters, collections, space }: WatchRequest,
  { values, signal }: HandlerContext,
): AsyncGenerator<Response, void, undefined> {
  try {
    const options = { prefix, from, counters, collections, signal, holdCalls: false };
    const watch = (await getDataKeys(context, { principal: principalOfCall({ values }), space })).watch(options);
    for await (const events of streamWatchBatches(context, watch, values.get(callerKey))) {
      if (events.length === 0) yield { kind: Kind.PROGRESS, token: watch.token };
      for (const event of events) yield responseOf(event);
    }
  } catch (error) {
    if (!signal.aborted) throw toGrpcError(error);
  }
  if (signal.reason instanceof ConnectError && signal.reason.code === Code.DeadlineExceeded) throw signal.reason;
  // Always end with an error, since a normal end would look as if there were no more changes.
  throw toGrpcError(watchShutdownError());
}

function responseOf({
  kind,
  keyBytes,
  bytes,
  collection,
  stamp,
  expiresAt,
  token,
}: WatchEvent | CollectionEvent): Response {
  return {
    kind: KINDS[kind],
    token,
    ...(keyBytes === undefined ? {} : { key: keyBytes, stamp: { counter: BigInt(stamp.counter), node: stamp.node } }),
    ...(bytes === undefined ? {} : { value: bytes }),
    ...(collection === undefined ? {} : { collection }),
    ...(expiresAt === undefined ? {} : { expiresAt: timestampFromDate(expiresAt) }),
  };
}
