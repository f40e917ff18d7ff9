import type { Change, Stamp } from '@memdb/client';
import { ApiError, badRequest } from '../../requests/problem.js';
import { checkedStamp } from '../../requests/stamp.js';

/** Formats a version's stamp (Lamport timestamp), which is unique for its key, as an ETag. */
export function etagOf({ counter, node }: Stamp): string {
  return `"${counter}-${node}"`;
}

/** Matches an ETag. The quotes are optional, since people omit them, and `W/` is allowed, since proxies add it. */
const ETAG = /^\s*(?:W\/)?"?(\d{1,16})-(\d{1,5})"?\s*$/;

/** The condition that `If-Match` and `If-None-Match` put on a write; undefined without one. Throws ApiError. */
export function conditionOf(ifMatch: string | undefined, ifNoneMatch: string | undefined): Change['if'] {
  if (ifMatch !== undefined && ifNoneMatch !== undefined) {
    throw badRequest('Give If-Match or If-None-Match, not both.');
  }
  if (ifNoneMatch !== undefined) {
    if (ifNoneMatch.trim() === '*') return 'absent';
    throw badRequest('If-None-Match of a write is *: only if the key has no value.');
  }
  if (ifMatch === undefined) return undefined;
  if (ifMatch.trim() === '*') return 'present';
  const [, counter, node] = ETAG.exec(ifMatch) ?? [];
  if (counter !== undefined) return { stamp: checkedStamp(Number(counter), Number(node)) };
  throw badRequest('If-Match is *, or one ETag that GET has answered with.');
}

export function conditionFailed(): ApiError {
  return new ApiError(412, 'condition-failed', 'The key does not meet the condition in If-Match or If-None-Match.');
}

/** Throws ApiError if a request has If-Match or If-None-Match. Used by write routes that cannot enforce them. */
export function rejectConditionalHeaders(headers: Headers): void {
  if (!headers.has('If-Match') && !headers.has('If-None-Match')) return;
  throw badRequest('If-Match and If-None-Match are for PUT and DELETE of /v1/kv/{key}.');
}

/** Whether `If-Match` or `If-None-Match` lists this ETag, or is `*`. */
export function etagListMatches(etags: string | undefined, etag: string): boolean {
  return etags?.split(',').some((one) => one.trim() === '*' || one.replace(ETAG, '"$1-$2"') === etag) ?? false;
}
