import type { RefusedLogins } from './auth/refused-logins.js';
import type { Sessions } from './auth/sessions.js';
import type { Tokens } from './auth/tokens.js';
import type { ClusterLink } from './cluster/cluster-link.js';
import type { KeyLinks } from './cluster/key-links.js';
import type { Readiness } from './cluster/readiness.js';
import type { Watcher } from './cluster/watcher.js';
import type { KeyedAdds } from './data/keyed-adds.js';
import type { AuditLog } from './events/audit-log.js';
import type { EventLog } from './events/event-log.js';
import type { ManagerOptions } from './options.js';
import type { World } from './platform/world.js';
import type { IdempotentAnswers } from './requests/idempotency.js';

/** The dependencies of the routes. */
export interface ManagerContext {
  readonly options: ManagerOptions;
  readonly world: World;
  readonly tokens: Tokens;
  readonly sessions: Sessions;
  readonly refusedLogins: RefusedLogins;
  readonly link: ClusterLink;
  /** A second admin connection, so that large values do not delay the polls of `link`. */
  readonly inspector: ClusterLink;
  /** The cluster connection for the data of tokens that may do everything, with a client key that may too. */
  readonly data: ClusterLink;
  /** The cluster connections for the data of client keys that have logged in. */
  readonly keyLinks: KeyLinks;
  readonly watcher: Watcher;
  readonly readiness: Readiness;
  /** Aborts when the manager begins to stop. */
  readonly stopping: AbortSignal;
  readonly events: EventLog;
  readonly audit: AuditLog;
  readonly idempotent: IdempotentAnswers;
  readonly keyedAdds: KeyedAdds;
}

/** The cluster connection for the keys and counters of the admin API. Its calls make no key count as hot. */
export function dataLink({ inspector, link }: Pick<ManagerContext, 'inspector' | 'link'>): ClusterLink {
  return inspector.client === undefined ? link : inspector;
}

/** The cluster connection that may do everything with data: the data connection if it has an access key, else admin. */
export function fullLink({ data, link }: Pick<ManagerContext, 'data' | 'link'>): ClusterLink {
  return data.hasKey ? data : link;
}
