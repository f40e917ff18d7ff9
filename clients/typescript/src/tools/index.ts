/** What the command line and the manager show of a cluster and its keys. The reports are JSON documents. */

export { sendCommands } from '../calls/send-commands.js';
export { resultsOf } from '../databases/many-keys.js';
export { checkDeletedParts } from '../databases/ranges/deleted-parts.js';
export { cursorOfWholeNames } from '../databases/ranges/range-cursor.js';
export type { RelayedAttempt } from '../request/call-context.js';
export { type ClientActivity, type ClusterActivity, clusterActivity, type HotKey } from './activity.js';
export type { MissingNode } from './ask-nodes.js';
export { askForErasure, beginCompaction, finishCompaction, type NodeErasure } from './compaction.js';
export { type ClusterConnections, clusterConnections, type OpenConnection } from './connections.js';
export { CommandError, isAtomic, type KeyHolder, type KeyPlace, runOnKey, storedKeyOf } from './database-commands.js';
export { type EditedElement, type ElementEdit, type ElementPage, editElement, readElements } from './elements.js';
export { inParallel } from './in-parallel.js';
export {
  ClusterJobs,
  type JobsOptions,
  type QueueFacts,
  STAGING_PREFIX,
  type StoppedJob,
  type StoppedState,
} from './jobs.js';
export { describeKeys, type KeyFacts } from './key-facts.js';
export {
  decodeScanCursor,
  deleteKey,
  deleteKeys,
  encodeScanCursor,
  type KeyPage,
  type KeyRange,
  type PageOptions,
  readKeyPage,
} from './key-pages.js';
export { breakLock, type ClusterLocks, clusterLocks } from './locks.js';
export { rawQueue, rawTable } from './raw-json.js';
export { type ShownKey, shownKeyOf } from './shown-key.js';
export { type ClusterSlowRequests, clusterSlowRequests, type SlowRequest } from './slow-requests.js';
export {
  countIndexRows,
  describeSpace,
  type IndexFacts,
  type IndexPage,
  type IndexQuery,
  readIndexPage,
  type SpaceFacts,
  textMembers,
} from './space-contents.js';
export { type ClusterUsage, clusterUsage, joinUsage, type UsageOptions } from './usage.js';
