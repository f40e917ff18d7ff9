import type { z } from '@hono/zod-openapi';
import type { Client } from '@memdb/client';
import { deleteKey, isAtomic, storedKeyOf } from '@memdb/client/tools';
import type { Lifetime } from '@memdb/protocol';
import { compareAndSetAtomicKey, explainAtomicKey, setAtomicKey } from '../../cluster/atomic-keys.js';
import { explainKey } from '../../cluster/explain.js';
import { showValue } from '../../cluster/shown-value.js';
import { dataLink, type ManagerContext } from '../../context.js';
import { getWritingClient } from '../../data/data-context.js';
import { VALUE_BYTES_MAX } from '../../limits.js';
import { lifetimeOf } from '../../requests/expiry.js';
import { keyInDatabaseQuery } from '../../requests/key-browser-schemas.js';
import { ApiError } from '../../requests/problem.js';
import {
  casResultSchema,
  casSchema,
  explanationSchema,
  type GivenExpiry,
  idempotencyHeader,
  keyParameter,
  putSchema,
  storedSchema,
} from '../../requests/schemas.js';
import { runAction } from '../action.js';
import type { Api } from '../environment.js';
import { auditPlace, placeOf, showName } from '../key-place.js';
import { asJson, jsonBody, noBody, responses, route } from '../route-parts.js';

const request = { params: keyParameter, query: keyInDatabaseQuery };

const explainKeyRoute = route({
  method: 'get',
  path: '/keys/{key}',
  operationId: 'explainKey',
  summary: 'Where a key is, which version each replica holds, and why one of them wins',
  request,
  responses: responses(explanationSchema, 'the explanation'),
});

const setKeyRoute = route({
  method: 'put',
  path: '/keys/{key}',
  operationId: 'setKey',
  summary: 'Stores a value at quorum',
  request: { ...request, headers: idempotencyHeader, body: jsonBody(putSchema) },
  responses: responses(storedSchema, 'it is stored'),
});

const deleteKeyRoute = route({
  method: 'delete',
  path: '/keys/{key}',
  operationId: 'deleteKey',
  summary: 'Deletes a key at quorum',
  middleware: noBody,
  request: { ...request, headers: idempotencyHeader },
  responses: responses(storedSchema, 'it is deleted'),
});

const compareAndSetRoute = route({
  method: 'post',
  path: '/keys/{key}/cas',
  operationId: 'compareAndSet',
  summary: 'Sets a key to a value, or deletes it, if it has the expected one now; the key is serial from then on',
  request: { ...request, headers: idempotencyHeader, body: jsonBody(casSchema) },
  responses: responses(casResultSchema, 'whether it was applied, and what the key held otherwise'),
});

export function registerKeys(api: Api, context: ManagerContext): void {
  const { link, watcher } = context;
  api.openapi(explainKeyRoute, async (request) => {
    const place = placeOf(context, request.req.valid('param'), request.req.valid('query'));
    const explanation = isAtomic(place)
      ? await explainAtomicKey(link.open, watcher.nodes, place)
      : await explainKey(link.open, watcher.nodes, storedKeyOf(place));
    return request.json(asJson({ ...explanation, keyBase64: undefined, ...showName(place) }), 200);
  });
  api.openapi(setKeyRoute, async (request) => {
    const place = placeOf(context, request.req.valid('param'), request.req.valid('query'));
    const value = valueBytes(request.req.valid('json'));
    const expiry = request.req.valid('json');
    const act = async (): Promise<object> => {
      const client = await getWritingClient(context, request.get('principal'), place.database);
      const key = storedKeyOf(place);
      if (isAtomic(place)) await setAtomicKey(client, place, value, expiry);
      else await client.set(key, value, { ...(await resolveLifetime(context, key, expiry)) });
      return { ...showName(place), stored: true };
    };
    return (await runAction(request, context, { name: 'set', fields: auditPlace(place), act })) as never;
  });
  api.openapi(deleteKeyRoute, async (request) => {
    const place = placeOf(context, request.req.valid('param'), request.req.valid('query'));
    const act = async (): Promise<object> => {
      await deleteKey(dataLink(context).open, place);
      return { ...showName(place), stored: false };
    };
    return (await runAction(request, context, { name: 'delete', fields: auditPlace(place), act })) as never;
  });
  api.openapi(compareAndSetRoute, async (request) => {
    const place = placeOf(context, request.req.valid('param'), request.req.valid('query'));
    const { expected, next, ...expiry } = request.req.valid('json');
    const wanted = { expected: nullableValueBytes(expected), next: nullableValueBytes(next) };
    const act = async (): Promise<object> => {
      const client = await getWritingClient(context, request.get('principal'), place.database);
      const key = storedKeyOf(place);
      const { applied, actualBytes, stamp } = isAtomic(place)
        ? await compareAndSetAtomicKey(client, place, wanted, expiry)
        : expiry.keepExpiry === true && wanted.next !== undefined
          ? await replaceKeepingExpiry(client, key, wanted.expected, wanted.next)
          : await client.compareAndSet(key, wanted, { ...lifetimeOf({ ttlMs: expiry.ttlMs }, context.world) });
      const actual = actualBytes === undefined ? null : showValue(actualBytes);
      return { ...showName(place), applied, actual, stamp: { ...stamp } };
    };
    return (await runAction(request, context, { name: 'cas', fields: auditPlace(place), act })) as never;
  });
}

/** One step at the key's proposer, so that an expiry which somebody sets meanwhile stays too. */
async function replaceKeepingExpiry(
  client: Client,
  key: Uint8Array,
  expected: Uint8Array | undefined,
  next: Uint8Array,
) {
  const condition = expected === undefined ? 'absent' : { value: expected };
  const { applied, beforeBytes, stamp } = await client.change(key, {
    if: condition,
    then: { set: next },
    expiry: 'keep',
  });
  return { applied, actualBytes: applied ? undefined : beforeBytes, stamp };
}

/** Determines when a written value expires: after `ttlMs` or, with `keepExpiry`, when the current value would. */
async function resolveLifetime(
  context: ManagerContext,
  key: Uint8Array,
  { ttlMs, keepExpiry }: GivenExpiry,
): Promise<Lifetime | undefined> {
  if (keepExpiry !== true) return lifetimeOf({ ttlMs }, context.world);
  const { expiresAt } = await dataLink(context).open.getVersion(key);
  if (expiresAt === undefined) return undefined;
  if (expiresAt.getTime() > context.world.wallMs()) return { expiresAt };
  throw new ApiError(
    409,
    'expired',
    'The value has expired meanwhile; nothing was stored. Say when the new one expires.',
  );
}

/** The bytes of a value in a request. Throws ApiError if it is too long. */
export function valueBytes({ value, valueBase64 }: z.infer<typeof putSchema>): Uint8Array {
  const bytes = value === undefined ? Buffer.from(valueBase64 ?? '', 'base64') : Buffer.from(value);
  if (bytes.length > VALUE_BYTES_MAX) {
    throw new ApiError(413, 'value-too-large', `Through the manager a value has at most ${VALUE_BYTES_MAX} bytes.`);
  }
  return new Uint8Array(bytes);
}

function nullableValueBytes(given: z.infer<typeof putSchema> | null): Uint8Array | undefined {
  return given === null ? undefined : valueBytes(given);
}
