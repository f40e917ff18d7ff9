import type { z } from '@hono/zod-openapi';
import type { Client, Keyspace } from '@memdb/client';
import {
  checkDeletedParts,
  deleteKeys,
  describeKeys,
  type EditedElement,
  editElement,
  type KeyPage,
  type KeyRange,
  readElements,
  readKeyPage,
  runOnKey,
} from '@memdb/client/tools';
import { byteText } from '@memdb/protocol';
import { Owners } from '../../cluster/owners.js';
import { type ShownValue, showValue } from '../../cluster/shown-value.js';
import { dataLink, type ManagerContext } from '../../context.js';
import { KEY_LISTING_TIME_MS_MAX, VALUE_BYTES_MAX } from '../../limits.js';
import {
  appliedSchema,
  elementEditSchema,
  elementPageSchema,
  expirySchema,
  keyContentSchema,
  type keyFactsSchema,
  keyInDatabaseQuery,
  keyListQuery,
  keyListSchema,
  pagedKeyQuery,
  prefixParameter,
  prefixStepSchema,
  spaceQuery,
} from '../../requests/key-browser-schemas.js';
import { ApiError, throwAsUnknown } from '../../requests/problem.js';
import { idempotencyHeader, keyParameter } from '../../requests/schemas.js';
import { runAction } from '../action.js';
import type { Api } from '../environment.js';
import { type AskedPlace, auditPlace, placeOf, prefixOf, showName } from '../key-place.js';
import { asJson, jsonBody, noBody, responses, route } from '../route-parts.js';
import { valueBytes } from './keys.js';

const KEYS_PER_PAGE = 100;
/** How long one request deletes keys. Each request is an entry in the audit log. */
const DELETION_STEP_MS = 3000;
const SHOWN_ELEMENT_BYTES_MAX = 4096;

const browseRoute = route({
  method: 'get',
  path: '/keys',
  operationId: 'browseKeys',
  summary: 'A page of keys with type, size and expiry, in no particular order',
  request: { query: keyListQuery },
  responses: responses(keyListSchema, 'a hundred keys, unless there are fewer or the search takes long'),
});

const countPrefixRoute = route({
  method: 'get',
  path: '/prefixes/{prefix}',
  operationId: 'countPrefix',
  summary:
    'Counts the keys that a deletion by prefix would delete, for about a second; repeat it with the cursor, and add up the counts',
  request: { params: prefixParameter, query: pagedKeyQuery },
  responses: responses(prefixStepSchema, 'how many keys this step has counted'),
});

const deletePrefixRoute = route({
  method: 'delete',
  path: '/prefixes/{prefix}',
  operationId: 'deletePrefix',
  summary: 'Deletes the keys with a prefix for about three seconds; repeat it with the cursor',
  middleware: noBody,
  request: { params: prefixParameter, query: pagedKeyQuery, headers: idempotencyHeader },
  responses: responses(prefixStepSchema, 'how many keys this step has deleted'),
});

const contentRoute = route({
  method: 'get',
  path: '/keys/{key}/content',
  operationId: 'readKey',
  summary: 'Type, size and expiry of a key, and up to 1 MiB of a string',
  request: { params: keyParameter, query: keyInDatabaseQuery },
  responses: responses(keyContentSchema, 'what a quorum holds'),
});

const listElementsRoute = route({
  method: 'get',
  path: '/keys/{key}/elements',
  operationId: 'listElements',
  summary: 'A page of the elements of a collection',
  request: { params: keyParameter, query: pagedKeyQuery },
  responses: responses(elementPageSchema, 'about fifty elements'),
});

const change = { params: keyParameter, query: keyInDatabaseQuery, headers: idempotencyHeader };

const editElementRoute = route({
  method: 'post',
  path: '/keys/{key}/elements',
  operationId: 'editElement',
  summary: 'Adds, replaces or removes one element of a collection',
  request: { ...change, body: jsonBody(elementEditSchema) },
  responses: responses(appliedSchema, 'not applied: the list has another element at that index, or see ifUnchanged'),
});

const setExpiryRoute = route({
  method: 'put',
  path: '/keys/{key}/expiry',
  operationId: 'setExpiry',
  summary: 'Sets or removes the expiry of a key of any type',
  request: { ...change, body: jsonBody(expirySchema) },
  responses: responses(appliedSchema, 'not applied: the key is absent'),
});

const dropSpaceRoute = route({
  method: 'delete',
  path: '/spaces/{key}',
  operationId: 'dropSpaceOfStore',
  summary: 'Deletes a space with all its keys, in one step',
  middleware: noBody,
  request: { ...change, query: spaceQuery },
  responses: responses(appliedSchema, 'not applied: the space is absent'),
});

export function registerKeyBrowser(api: Api, context: ManagerContext): void {
  api.openapi(browseRoute, async (request) => {
    const query = request.req.valid('query');
    const place = prefixOf(context, query);
    const range = { ...place, prefix: place.name };
    const found: Uint8Array[] = [];
    const step = { cursor: query.cursor, timeMs: KEY_LISTING_TIME_MS_MAX, keysMax: KEYS_PER_PAGE };
    const { cursor } = await walkKeys(context, range, step, ({ names }) => {
      found.push(...names);
      return names.length;
    });
    const keys = (await describeNames(context, place, found)).map((facts) => ({ ...place.asked, ...facts }));
    const named = query.application === undefined ? new Owners(context.watcher.nodes).withStores(keys) : keys;
    return request.json({ keys: named, cursor }, 200);
  });
  api.openapi(contentRoute, async (request) => {
    const place = placeOf(context, request.req.valid('param'), request.req.valid('query'));
    const absent = { ...showName(place), type: 'none', bytes: 0, expiresAt: null };
    const [facts = absent] = await describeNames(context, place, [place.name]);
    if (facts.type !== 'string') return request.json(facts, 200);
    const value = await keysOf(context, place).getBytes(place.name);
    return request.json(
      value === undefined ? absent : { ...facts, ...showValue(value, value.length, VALUE_BYTES_MAX) },
      200,
    );
  });
  api.openapi(countPrefixRoute, async (request) => {
    const query = request.req.valid('query');
    const { database, space, name: prefix } = placeOf(context, { key: request.req.valid('param').prefix }, query);
    const step = { cursor: query.cursor, timeMs: KEY_LISTING_TIME_MS_MAX, sizesSpaces: true };
    const counted = await walkKeys(
      context,
      { database, space, prefix },
      step,
      guarded(prefix, ({ names, locks = 0 }) => names.length - locks),
    );
    return request.json({ ...counted, ...(counted.locks > 0 && { hasLocks: true as const }) }, 200);
  });
  api.openapi(deletePrefixRoute, async (request) => {
    const query = request.req.valid('query');
    const place = placeOf(context, { key: request.req.valid('param').prefix }, query);
    const prefix = place.name;
    const step = { cursor: query.cursor, timeMs: DELETION_STEP_MS, sizesSpaces: true };
    let hasBegun = false;
    const act = (): Promise<object> =>
      walkKeys(
        context,
        { ...place, prefix },
        step,
        guarded(prefix, ({ names }) => {
          hasBegun = true;
          return deleteKeys(dataLink(context).open, place, names);
        }),
      ).catch((error: unknown) => (hasBegun ? throwAsUnknown(error) : Promise.reject(error)));
    return (await runAction(request, context, { name: 'delete prefix', fields: auditPlace(place), act })) as never;
  });
  api.openapi(listElementsRoute, async (request) => {
    const query = request.req.valid('query');
    const page = await readElements(
      dataLink(context).open,
      placeOf(context, request.req.valid('param'), query),
      query.cursor,
    );
    if (page === undefined) throw new ApiError(404, 'not-found', 'The key holds no collection.');
    const elements = page.elements.map(({ field, value, ...rest }) => ({
      ...rest,
      field: field && showElement(field),
      value: showElement(value),
      expiresAt: rest.expiresAt?.toISOString(),
    }));
    const groups = page.groups?.map((group) => ({ ...group, name: showElement(group.name) }));
    return request.json(asJson({ ...page, elements, groups, cursor: page.cursor ?? null }), 200);
  });
  api.openapi(editElementRoute, async (request) => {
    const place = placeOf(context, request.req.valid('param'), request.req.valid('query'));
    const { type, before, after, ifUnchanged } = request.req.valid('json');
    const edit = { type, before: elementOf(before), after: elementOf(after), ifUnchanged };
    const act = async (): Promise<object> => ({ applied: await editElement(dataLink(context).open, place, edit) });
    return (await runAction(request, context, { name: 'edit element', fields: auditPlace(place), act })) as never;
  });
  api.openapi(setExpiryRoute, async (request) => {
    const place = placeOf(context, request.req.valid('param'), request.req.valid('query'));
    const { ttlMs } = request.req.valid('json');
    const act = async (): Promise<object> => ({ applied: await setExpiry(dataLink(context).open, place, ttlMs) });
    return (await runAction(request, context, { name: 'set expiry', fields: auditPlace(place), act })) as never;
  });
  api.openapi(dropSpaceRoute, async (request) => {
    const place = placeOf(context, request.req.valid('param'), request.req.valid('query'));
    const act = async (): Promise<object> => ({ applied: await dataLink(context).open.space(place.name).drop() });
    return (await runAction(request, context, { name: 'drop space', fields: auditPlace(place), act })) as never;
  });
}

/** Returns false if the key is absent. */
async function setExpiry(client: Client, place: AskedPlace, ttlMs: number | null): Promise<boolean> {
  const { name } = place;
  const [facts] = await describeKeys(client, place, [name]);
  if (facts?.type === 'space')
    return ttlMs === null ? client.space(name).persist() : client.space(name).expire({ ttlMs });
  const commands = [['exists', name], ttlMs === null ? ['persist', name] : ['pexpire', name, ttlMs]];
  return (await runOnKey(client, place, commands, true))[0] === 1;
}

/** The database or space of `place`. */
export function keysOf(context: ManagerContext, { database, space }: AskedPlace): Keyspace {
  const client = dataLink(context).open;
  return space === undefined ? client.database(database) : client.space(space);
}

/** The type, size and expiry of keys in the store of `place`. Absent ones are left out. */
export async function describeNames(
  context: ManagerContext,
  place: AskedPlace,
  names: readonly Uint8Array[],
): Promise<z.infer<typeof keyFactsSchema>[]> {
  const described = await describeKeys(dataLink(context).open, place, names);
  return described.map(({ database: _, key, keyBase64, ...facts }) => ({
    ...showName(place, keyBase64 === undefined ? Buffer.from(key) : Buffer.from(keyBase64, 'base64')),
    ...facts,
  }));
}

interface Step {
  readonly cursor: string | undefined;
  readonly timeMs: number;
  readonly keysMax?: number;
  readonly sizesSpaces?: boolean;
}

/** Visits pages of keys until they end, or the step has used up its time or has enough keys. The names that `visit` does not count are locks. */
async function walkKeys(
  context: ManagerContext,
  range: KeyRange,
  { cursor: start, timeMs, keysMax = Number.POSITIVE_INFINITY, sizesSpaces = false }: Step,
  visit: (page: KeyPage) => Promise<number> | number,
): Promise<z.infer<typeof prefixStepSchema>> {
  const endMs = context.world.monotonicMs() + timeMs;
  let cursor = start;
  let [keys, spaces, keysInSpaces, jobs, locks] = [0, 0, 0, 0, 0];
  do {
    const page = await readKeyPage(dataLink(context).open, range, cursor, { limit: keysMax - keys, sizesSpaces });
    const counted = await visit(page);
    keys += counted;
    jobs += page.jobs ?? 0;
    locks += page.names.length - counted;
    for (const size of page.spaceSizes ?? []) {
      spaces++;
      keysInSpaces += size;
    }
    cursor = page.cursor;
  } while (cursor !== undefined && keys < keysMax && context.world.monotonicMs() < endMs);
  return { keys, spaces, keysInSpaces, jobs, locks, cursor: cursor ?? null };
}

/** A visit to the keys of a prefix that is to be deleted. It throws MemDbError if the prefix ends inside a part of a key. */
function guarded<Result>(prefix: Uint8Array, visit: (page: KeyPage) => Result): typeof visit {
  const checkKey = checkDeletedParts({ prefix: byteText(prefix), ends: [] });
  return (page) => {
    for (const name of page.names) checkKey?.(byteText(name));
    return visit(page);
  };
}

function showElement(bytes: Uint8Array): ShownValue {
  return showValue(bytes.subarray(0, SHOWN_ELEMENT_BYTES_MAX), bytes.length);
}

function elementOf(given: z.infer<typeof elementEditSchema>['before']): EditedElement | undefined {
  return (
    given && { ...given, field: given.field && valueBytes(given.field), value: given.value && valueBytes(given.value) }
  );
}
