import type { Tokens } from './auth/tokens.js';
import type { ClusterLink } from './cluster/cluster-link.js';
import type { Readiness } from './cluster/readiness.js';
import type { Watcher } from './cluster/watcher.js';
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
  readonly link: ClusterLink;
  /** The connection with a client key, for data. */
  readonly data: ClusterLink;
  readonly watcher: Watcher;
  readonly readiness: Readiness;
  /** Aborts when the manager begins to stop. */
  readonly stopping: AbortSignal;
  readonly events: EventLog;
  readonly audit: AuditLog;
  readonly idempotent: IdempotentAnswers;
}

/** The connection for administrators' reads and writes: the one for data, or the admin one if there is no other. */
export function dataLink({ data, link }: ManagerContext): ClusterLink {
  return data.hasKey ? data : link;
}
