import type { KeyPlace } from '@memdb/client/tools';
import { keyPrefixOf, type WireApplication } from '@memdb/protocol';
import { newestApplications } from '../cluster/applications.js';
import { showKey } from '../cluster/shown-value.js';
import type { ManagerContext } from '../context.js';
import type { LogFields } from '../options.js';
import { ApiError, badRequest } from '../requests/problem.js';
import { auditKey } from './action.js';
import { keyOf } from './key-parameter.js';

interface KeyOptions {
  readonly encoding?: 'utf8' | 'base64url' | undefined;
  readonly application?: string | undefined;
  readonly store?: 'main' | 'redis' | undefined;
  readonly database?: string | undefined;
  readonly space?: string | undefined;
}

/** A key or a prefix as the cluster has it, and as the request has named it. */
export interface AskedPlace extends KeyPlace {
  /** The length of the application's prefix, which requests and answers leave out. */
  readonly hiddenBytes: number;
  readonly asked: { readonly application?: string; readonly store?: 'main' | 'redis'; readonly database: number };
}

/** Throws ApiError if the cluster has no such application. */
export function requireApplication({ watcher, link }: ManagerContext, name: string): WireApplication {
  if (watcher.topology === undefined)
    throw new ApiError(503, 'unavailable', `No node has answered yet: ${link.lastError}`);
  const application = newestApplications(watcher.nodes)?.all.find((one) => one.name === name);
  if (application !== undefined) return application;
  throw new ApiError(404, 'not-found', `The cluster has no application ${JSON.stringify(name)}.`);
}

/** The key in a request's path, in the store, database or space that its query names. Throws ApiError. */
export function placeOf(context: ManagerContext, { key }: { readonly key: string }, query: KeyOptions): AskedPlace {
  const name = key === '' ? new Uint8Array(0) : keyOf({ key }, query);
  if (query.space === undefined) return placeInStore(context, name, query);
  const { database, name: space, asked } = placeInStore(context, keyOf({ key: query.space }, query), query);
  if (database !== 0) throw badRequest('Spaces are in the main store; leave database and store out.');
  return { database, space, name, hiddenBytes: 0, asked };
}

function placeInStore(context: ManagerContext, name: Uint8Array, query: KeyOptions): AskedPlace {
  const database = Number(query.database ?? 0);
  const { application, store = query.database === undefined ? 'main' : 'redis' } = query;
  if (application === undefined) {
    if (query.store !== undefined) throw badRequest('A store belongs to an application; add application=NAME.');
    return { database, name, hiddenBytes: 0, asked: { database } };
  }
  const { first, count } = requireApplication(context, application);
  const asked = { application, store, database };
  if (store === 'redis') {
    if (database < count) return { database: first + database, name, hiddenBytes: 0, asked };
    throw badRequest(`${application}'s Redis store has no database ${database}; its last is ${count - 1}.`);
  }
  if (query.database !== undefined)
    throw badRequest('The main store has no databases; leave database out, or use store=redis.');
  const prefix = Buffer.from(keyPrefixOf(application));
  return { database: 0, name: Buffer.concat([prefix, name]), hiddenBytes: prefix.length, asked };
}

/** Like `placeOf`, for the prefix in a request's query. */
export function prefixOf(
  context: ManagerContext,
  query: KeyOptions & { readonly prefix?: string | undefined },
): AskedPlace {
  return placeOf(context, { key: query.prefix ?? '' }, query);
}

/** A name in the place's store, as the request would write it. */
export function showName(place: AskedPlace, name: Uint8Array = place.name): ReturnType<typeof showKey> {
  return showKey(name.subarray(place.hiddenBytes));
}

/** The audit log's fields for a key or prefix. */
export function auditPlace({ database, space, name, asked: { application, store } }: AskedPlace): LogFields {
  return {
    ...auditKey(name),
    ...(space && { spaceSha256: auditKey(space).keySha256 }),
    ...(database !== 0 && { database }),
    ...(application && store && { application, store }),
  };
}
