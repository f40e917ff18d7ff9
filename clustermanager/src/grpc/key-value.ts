import { createHash } from 'node:crypto';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { durationFromMs, timestampFromDate } from '@bufbuild/protobuf/wkt';
import type { ServiceImpl } from '@connectrpc/connect';
import type { Change, ConsistencyLevel, OperationOptions, ReplicaResponse, Stamp } from '@memdb/client';
import { lifetimeFor } from '@memdb/protocol';
import { addToValue } from '../data/add.js';
import { addToCounter, type TryAddBody, tryAddToCounter } from '../data/counters.js';
import { type DataContext, getDataClient } from '../data/data-context.js';
import { type DataKeys, getDataKeys } from '../data/data-keys.js';
import type { SendAdd } from '../data/keyed-adds.js';
import { listKeys } from '../data/list-keys.js';
import { bytesOfAnswers } from '../data/memory-budget.js';
import { type RangeCaller, readRange } from '../data/read-range.js';
import { describeSpace, expireSpace, listSpaces } from '../data/spaces.js';
import { BATCH_OPERATIONS_MAX, CALL_TIMEOUT_MS_MAX } from '../limits.js';
import type { RequestedExpiry } from '../requests/expiry.js';
import { changeExpiryOf, lifetimeOf } from '../requests/expiry.js';
import { senderOf } from '../requests/idempotency.js';
import { ApiError, badRequest, batchProblemOf, dataProblemOf, type Problem } from '../requests/problem.js';
import { checkedStamp } from '../requests/stamp.js';
import { type CallContext, callerKey, principalOfCall } from './caller.js';
import { failureOf, problemToGrpcError } from './failures.js';
import type {
  AddToCounterRequest,
  QuorumGetRequest,
  QuorumGetResponseSchema,
  TryAddToCounterRequest,
  TryAddToCounterResponseSchema,
} from './generated/memdb_pb.js';
import {
  type AddRequest,
  type ChangeRequest,
  Consistency,
  type Failure,
  type GetRequest,
  type GetResponseSchema,
  type KeyValue,
  type SetRequest,
  type StampSchema,
} from './generated/memdb_pb.js';
import { expiresAtOf, ttlMsOf } from './times.js';
import { changesCall, watchCall } from './watch.js';

/** Implements the gRPC `KeyValue` service. Each method maps to an operation of MemDB's client. */
export function keyValueService(context: DataContext): ServiceImpl<typeof KeyValue> {
  const keysOf = (call: CallContext, space: Uint8Array | undefined): Promise<DataKeys> =>
    getDataKeys(context, { principal: principalOfCall(call), space });
  const rangeCallerOf = (call: CallContext, space?: Uint8Array): RangeCaller => ({
    principal: principalOfCall(call),
    space,
    exchange: call.values.get(callerKey).exchange,
    leftMs: call.timeoutMs(),
  });
  const get = async (
    key: Uint8Array,
    { consistency, space }: Pick<GetRequest, 'consistency' | 'space'>,
    call: CallContext,
  ): Promise<MessageInitShape<typeof GetResponseSchema>> => {
    const options = { consistency: levelOf(consistency), ...timeoutOf(call) };
    const { bytes, stamp, expiresAt } = await (await keysOf(call, space)).getVersion(key, options);
    context.budget.reserve(call.values.get(callerKey).exchange, bytes?.length ?? 0);
    return {
      ...(bytes === undefined ? {} : { value: bytes }),
      stamp: stampOf(stamp),
      ...(expiresAt === undefined ? {} : { expiresAt: timestampFromDate(expiresAt) }),
    };
  };
  const set = async (
    { key, value, ttl, expiresAt, consistency, space }: SetRequest,
    call: CallContext,
  ): Promise<void> => {
    const asked = requestedExpiryOf({ ttl, expiresAt });
    const options = { consistency: levelOf(consistency), ...timeoutOf(call), ...lifetimeOf(asked, context.world) };
    await (await keysOf(call, space)).set(key, value, options);
  };
  return {
    get: (request, call) => get(request.key, request, call),
    set: async (request, call) => {
      await set(request, call);
      return {};
    },
    delete: async ({ key, consistency, space }, call) => {
      await (await keysOf(call, space)).delete(key, {
        consistency: levelOf(consistency),
        ...timeoutOf(call),
      });
      return {};
    },
    change: async (request, call) => {
      const db = await keysOf(call, request.space);
      const { applied, beforeBytes, stamp } = await db.change(
        request.key,
        changeOf(request, context.world.wallMs()),
        timeoutOf(call),
      );
      context.budget.forceReserve(call.values.get(callerKey).exchange, beforeBytes?.length ?? 0);
      return { applied, stamp: stampOf(stamp), ...(beforeBytes === undefined ? {} : { before: beforeBytes }) };
    },
    getMany: async (request, call) => {
      const { keys, returnPartialSuccess } = request;
      checkCount('keys', keys.length);
      const settled = await settleBatch(
        keys.map((key) => get(key, request, call)),
        false,
        returnPartialSuccess,
      );
      return {
        results: settled.map((one) => ({
          result:
            one.problem === undefined
              ? { case: 'found' as const, value: one.value }
              : { case: 'failure' as const, value: failureOf(one.problem) },
        })),
      };
    },
    setMany: async ({ entries, returnPartialSuccess }, call) => {
      checkCount('entries', entries.length);
      const settled = await settleBatch(
        entries.map((entry) => set(entry, call)),
        true,
        returnPartialSuccess,
      );
      return { results: settled.map(({ problem }) => (problem === undefined ? {} : { failure: failureOf(problem) })) };
    },
    add: (request, call) => add(context, request, call),
    quorumGet: (request, call) => quorumGet(context, request, call),
    addToCounter: (request, call) => addCounted(context, request, call),
    tryAddToCounter: (request, call) => tryAdd(context, request, call),
    getCounter: async ({ name, consistency }, call) => {
      const db = await getDataClient(context, principalOfCall(call));
      return { value: await db.counter(name).get({ consistency: levelOf(consistency), ...timeoutOf(call) }) };
    },
    deleteCounter: async ({ name }, call) => {
      await (await getDataClient(context, principalOfCall(call))).counter(name).delete(timeoutOf(call));
      return {};
    },
    watch: (request, call) => watchCall(context, request, call),
    changes: (request, call) => changesCall(context, request, call),
    range: async ({ prefix, start, end, reverse, limit, cursor, delimiter, keysOnly, space }, call) => {
      const bounds = { prefix, start, end: end.length === 0 ? undefined : end, cursor, delimiter };
      const page = await readRange(context, rangeCallerOf(call, space), {
        ...bounds,
        reverse,
        limit: limit || undefined,
        values: !keysOnly,
        ...timeoutOf(call),
      });
      const rows = page.rows.map(({ value, ...row }) => ({ ...row, ...(value && { value }) }));
      return { rows, cursor: page.cursor ?? '' };
    },
    scan: async ({ prefix, cursor, space }, call) => {
      const page = await listKeys(context, rangeCallerOf(call, space), prefix, cursor);
      return { keys: [...page.keys], cursor: page.cursor ?? '' };
    },
    listSpaces: async ({ prefix, cursor }, call) => {
      const page = await listSpaces(context, rangeCallerOf(call), { prefix, cursor, ...timeoutOf(call) });
      return { names: [...page.names], cursor: page.cursor ?? '' };
    },
    getSpace: async ({ name }, call) => {
      const { keys, bytes, jobs, receipts, expiresAt } = await describeSpace(
        context,
        principalOfCall(call),
        name,
        timeoutOf(call),
      );
      return {
        keys: BigInt(keys),
        bytes: BigInt(bytes),
        jobs: BigInt(jobs),
        receipts: BigInt(receipts),
        ...(expiresAt && { expiresAt: timestampFromDate(expiresAt) }),
      };
    },
    expireSpace: async (request, call) => ({
      found: await expireSpace(
        context,
        principalOfCall(call),
        request.name,
        requestedExpiryOf(request),
        timeoutOf(call),
      ),
    }),
    dropSpace: async ({ name }, call) => ({
      found: await (await getDataClient(context, principalOfCall(call))).space(name).drop(timeoutOf(call)),
    }),
  };
}

/** Waits for the operations of a batch. If one has failed, so does the call, unless its caller `takesFailures`. */
async function settleBatch<Value>(
  operations: readonly Promise<Value>[],
  isWrite: boolean,
  takesFailures: boolean,
): Promise<({ readonly value: Value; readonly problem: undefined } | { readonly problem: Problem })[]> {
  const settled = (await Promise.allSettled(operations)).map((one) =>
    one.status === 'fulfilled'
      ? { value: one.value, problem: undefined }
      : { problem: dataProblemOf(one.reason).problem },
  );
  const failure = takesFailures ? undefined : batchProblemOf(settled.map(({ problem }) => ({ isWrite, problem })));
  if (failure !== undefined) throw problemToGrpcError(failure);
  return settled;
}

async function add(
  context: DataContext,
  { key, amount = 1n, idempotencyKey, space }: AddRequest,
  call: CallContext,
): Promise<{ readonly sum: bigint }> {
  const place = space === undefined ? '' : `In ${Buffer.from(space).toString('hex')} `;
  const request = createHash('sha256').update(`${place}Add ${amount} `).update(key).digest('base64');
  const body = await runOnce(context, call, idempotencyKey, request, (options) =>
    addToValue(context, { principal: principalOfCall(call), space }, key, amount, options),
  );
  return { sum: BigInt(body) };
}

async function addCounted(
  context: DataContext,
  given: AddToCounterRequest,
  call: CallContext,
): Promise<{ readonly sum?: bigint }> {
  const { name, amount = 1n, idempotencyKey } = given;
  const terms = { consistency: levelOf(given.consistency), ...requestedExpiryOf(given) };
  const request = createHash('sha256')
    .update(`AddToCounter ${amount} ${JSON.stringify(terms)} `)
    .update(name)
    .digest('base64');
  const body = await runOnce(context, call, idempotencyKey, request, (options) =>
    addToCounter(context, principalOfCall(call), { name, amount, ...terms }, options),
  );
  return body === '' ? {} : { sum: BigInt(body) };
}

async function tryAdd(
  context: DataContext,
  given: TryAddToCounterRequest,
  call: CallContext,
): Promise<MessageInitShape<typeof TryAddToCounterResponseSchema>> {
  const { name, amount = 1n, max, idempotencyKey } = given;
  if (max === undefined) throw badRequest('max is required: the most that the counter may reach.');
  const expiry = requestedExpiryOf(given);
  const request = createHash('sha256')
    .update(`TryAddToCounter ${amount} ${max} ${JSON.stringify(expiry)} `)
    .update(name)
    .digest('base64');
  const body = await runOnce(context, call, idempotencyKey, request, (options) =>
    tryAddToCounter(context, principalOfCall(call), { name, amount, max, ...expiry }, options),
  );
  const { added, remaining, retryAfterMs }: TryAddBody = JSON.parse(body);
  return {
    added,
    remaining: BigInt(remaining),
    ...(retryAfterMs !== undefined && { retryAfter: durationFromMs(retryAfterMs) }),
  };
}

/** Returns the body of the answer. With an idempotency key, that may be the answer to an earlier call with the same `request`. */
async function runOnce(
  context: DataContext,
  call: CallContext,
  idempotencyKey: string,
  request: string,
  run: SendAdd,
): Promise<string> {
  const { problem, body } = await (idempotencyKey === ''
    ? run(timeoutOf(call))
    : context.keyedAdds.answer({ sender: senderOf(principalOfCall(call)), key: idempotencyKey, request }, run));
  if (problem !== undefined) throw problemToGrpcError(problem);
  return body;
}

async function quorumGet(
  context: DataContext,
  { key, required }: QuorumGetRequest,
  call: CallContext,
): Promise<MessageInitShape<typeof QuorumGetResponseSchema>> {
  const replies = required.case === 'replies' ? required.value : required.value ? 'all' : 'quorum';
  const result = await (await getDataClient(context, principalOfCall(call))).quorumGet(key, {
    replies,
    ...timeoutOf(call),
  });
  context.budget.reserve(call.values.get(callerKey).exchange, bytesOfAnswers(result));
  const fieldsOf = ({ bytes, stamp }: Pick<ReplicaResponse, 'bytes' | 'stamp'>) => ({
    ...(bytes && { value: bytes }),
    ...(stamp && { stamp: stampOf(stamp) }),
  });
  return {
    ...fieldsOf(result),
    ...(result.expiresAt && { expiresAt: timestampFromDate(result.expiresAt) }),
    agreed: result.agreed,
    responses: result.responses.map((one) => ({
      node: one.node,
      ...fieldsOf(one),
      ...(one.error && { failure: failureFrom(one.error) }),
    })),
  };
}

function requestedExpiryOf({ ttl, expiresAt }: Pick<SetRequest, 'ttl' | 'expiresAt'>): RequestedExpiry {
  if (ttl !== undefined && expiresAt !== undefined) throw badRequest('Give ttl or expires_at, not both.');
  return { ttlMs: ttl && ttlMsOf(ttl), expiresAt: expiresAt && expiresAtOf(expiresAt) };
}

/** The caller's deadline, as a timeout for the operation. Throws ApiError if it has passed. */
function timeoutOf(call: CallContext): OperationOptions {
  const leftMs = call.timeoutMs();
  if (leftMs === undefined) return {};
  if (leftMs <= 0) throw new ApiError(504, 'timeout', 'The deadline had passed before the call began.');
  return { timeoutMs: Math.min(Math.ceil(leftMs), CALL_TIMEOUT_MS_MAX) };
}

const LEVELS: Readonly<Record<number, ConsistencyLevel>> = {
  [Consistency.UNSPECIFIED]: 'quorum',
  [Consistency.ONE]: 'one',
  [Consistency.QUORUM]: 'quorum',
  [Consistency.ALL]: 'all',
  [Consistency.SERIAL]: 'serial',
};

function levelOf(consistency: Consistency): ConsistencyLevel {
  const level = LEVELS[consistency];
  if (level !== undefined) return level;
  throw badRequest(`There is no consistency ${consistency}; memdb.proto lists the valid ones.`);
}

function changeOf({ condition, effect, expiry }: ChangeRequest, nowMs: number): Change {
  return { ...conditionOf(condition), ...effectOf(effect), ...expiryOf(expiry, nowMs) };
}

function conditionOf(condition: ChangeRequest['condition']): Pick<Change, 'if'> {
  switch (condition.case) {
    case 'ifPresent':
      return { if: condition.value ? 'present' : 'absent' };
    case 'ifValue':
      return { if: { value: condition.value } };
    case 'ifNotValue':
      return { if: { not: condition.value } };
    case 'ifStamp':
      return { if: { stamp: checkedStamp(Number(condition.value.counter), condition.value.node) } };
    case undefined:
      return {};
  }
}

function effectOf(effect: ChangeRequest['effect']): Pick<Change, 'then'> {
  switch (effect.case) {
    case 'set':
      return { then: { set: effect.value } };
    case 'append':
      return { then: { append: effect.value } };
    case 'delete':
      return effect.value ? { then: 'delete' } : {};
    case undefined:
      return {};
  }
}

function expiryOf(expiry: ChangeRequest['expiry'], nowMs: number): Pick<Change, 'expiry'> {
  switch (expiry.case) {
    case 'ttl':
      return { expiry: changeExpiryOf(lifetimeFor(ttlMsOf(expiry.value), nowMs)) };
    case 'expiresAt':
      return { expiry: { at: expiresAtOf(expiry.value) } };
    case 'keepExpiry':
      return { expiry: expiry.value ? 'keep' : 'never' };
    case undefined:
      return {};
  }
}

function stampOf({ counter, node }: Stamp): MessageInitShape<typeof StampSchema> {
  return { counter: BigInt(counter), node };
}

function failureFrom(error: unknown): Failure {
  return failureOf(dataProblemOf(error).problem);
}

function checkCount(name: string, count: number): void {
  if (count >= 1 && count <= BATCH_OPERATIONS_MAX) return;
  throw badRequest(`${name}: a call has 1 to ${BATCH_OPERATIONS_MAX} of them, not ${count}.`);
}
