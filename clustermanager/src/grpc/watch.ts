import type { MessageInitShape } from '@bufbuild/protobuf';
import { timestampFromDate } from '@bufbuild/protobuf/wkt';
import { Code, ConnectError, type HandlerContext } from '@connectrpc/connect';
import type { CollectionEvent, WatchEvent } from '@memdb/client';
import { type DataContext, getDataClient } from '../data/data-context.js';
import { getDataKeys } from '../data/data-keys.js';
import { streamChanges, streamWatchBatches, watchShutdownError } from '../data/watch-feed.js';
import { callerKey, principalOfCall } from './caller.js';
import { toGrpcError } from './failures.js';
import {
  type ChangesRequest,
  type ChangesResponseSchema,
  WatchResponse_Kind as Kind,
  type WatchRequest,
  type WatchResponseSchema,
} from './generated/memdb_pb.js';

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
  throwEnd(signal);
}

/** Implements the gRPC `Changes` stream. */
export async function* changesCall(
  context: DataContext,
  { space, prefix, since, live, withoutValues }: ChangesRequest,
  { values, signal }: HandlerContext,
): AsyncGenerator<MessageInitShape<typeof ChangesResponseSchema>, void, undefined> {
  let isComplete = false;
  try {
    const db = await getDataClient(context, principalOfCall({ values }));
    const changes = db.space(space).changes({ prefix, since, live, values: !withoutValues, signal });
    for await (const { cleared, puts, token, isWhole, expiresAt } of streamChanges(
      context,
      changes,
      values.get(callerKey),
    )) {
      yield {
        cleared: cleared.map(({ afterBytes: after, beforeBytes: before }) => ({
          ...(after && { after }),
          ...(before && { before }),
        })),
        puts: puts.map(({ keyBytes: key, bytes: value, collection = '', version, expiresAt: own }) => ({
          ...{ key, collection, version: BigInt(version) },
          ...(value && { value }),
          ...(own && { expiresAt: timestampFromDate(own) }),
        })),
        token,
        isWhole,
        ...(expiresAt && { expiresAt: timestampFromDate(expiresAt) }),
      };
      isComplete = isWhole && !live;
    }
  } catch (error) {
    if (!signal.aborted) throw toGrpcError(error);
  }
  if (!isComplete) throwEnd(signal);
}

/** A normal end would look as if there were no more changes. */
function throwEnd({ reason }: AbortSignal): never {
  throw reason instanceof ConnectError && reason.code === Code.DeadlineExceeded
    ? reason
    : toGrpcError(watchShutdownError());
}

function responseOf({
  kind,
  keyBytes,
  bytes,
  collection,
  stamp,
  expiresAt,
  token,
  isWhole,
}: WatchEvent | CollectionEvent): Response {
  return {
    kind: KINDS[kind],
    token,
    isWhole: isWhole === true,
    ...(keyBytes === undefined ? {} : { key: keyBytes, stamp: { counter: BigInt(stamp.counter), node: stamp.node } }),
    ...(bytes === undefined ? {} : { value: bytes }),
    ...(collection === undefined ? {} : { collection }),
    ...(expiresAt === undefined ? {} : { expiresAt: timestampFromDate(expiresAt) }),
  };
}
