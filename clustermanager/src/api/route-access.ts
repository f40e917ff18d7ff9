import type { HonoRequest } from 'hono';
import type { Principal } from '../auth/tokens.js';

/** Who may use the routes below `/api/v1`. A route that is not listed here is open to administrators alone. */

/** What a viewer may GET. None shows a stored value. */
const OF_VIEWERS =
  /^\/(?:cluster|ring|applications|databases|metrics\/summary|events|usage|activity|slow-requests|connections|queues|nodes(?:\/[^/]+)?)$/;

/** What the session of an application may ask, by where the request names that application. */
const OF_APPLICATIONS = {
  /** These routes narrow their answers to the session's application. */
  nowhere: /^GET \/(?:applications|databases)$/,
  inPath: /^GET \/applications\/([^/]+)\/(?:tree|counters|locks)$/,
  inQuery: [
    /^GET \/(?:usage|activity|slow-requests|connections|keys)$/,
    /^GET \/keys\/[^/]+\/(?:content|elements)$/,
    /^(?:PUT|DELETE) \/keys\/[^/]+$/,
    /^POST \/keys\/[^/]+\/(?:cas|elements)$/,
    /^PUT \/keys\/[^/]+\/expiry$/,
    /^(?:GET|DELETE) \/prefixes\/[^/]+$/,
    /^DELETE \/spaces\/[^/]+$/,
    /^GET \/spaces\/[^/]+\/indexes$/,
    /^POST \/spaces\/[^/]+\/query$/,
    /^GET \/(?:queues|jobs|jobs\/count)$/,
    /^(?:DELETE \/jobs|POST \/jobs\/(?:retry|resume))$/,
    /^GET \/counters\/[^/]+$/,
    /^POST \/counters\/[^/]+\/add$/,
  ],
};

/** `path` is that of the request, below `/api/v1`. */
export function mayUseRoute({ role, application }: Principal, request: HonoRequest, path: string): boolean {
  const method = request.method === 'HEAD' ? 'GET' : request.method;
  if (role === 'admin') return true;
  if (role === 'viewer') return method === 'GET' && OF_VIEWERS.test(path);
  if (application === undefined) return false;
  const { nowhere, inPath, inQuery } = OF_APPLICATIONS;
  const line = `${method} ${path}`;
  const named = request.queries().application ?? [];
  if (named.some((name) => name !== application)) return false;
  if (nowhere.test(line) || inPath.exec(line)?.[1] === application) return true;
  return named.length > 0 && inQuery.some((route) => route.test(line));
}
