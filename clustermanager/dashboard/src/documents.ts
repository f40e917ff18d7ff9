import type {
  counterListSchema,
  lockListSchema,
  treeLevelSchema,
} from '@memdb/clustermanager/parts/requests/application-data-schemas.js';
import type { databasesSchema } from '@memdb/clustermanager/parts/requests/database-schemas.js';
import type { indexListSchema, indexRowsSchema } from '@memdb/clustermanager/parts/requests/index-schemas.js';
import type {
  activitySchema,
  connectionsSchema,
  slowRequestsSchema,
  usageSchema,
} from '@memdb/clustermanager/parts/requests/inspection-schemas.js';
import type {
  changedJobsSchema,
  jobCountSchema,
  jobListSchema,
  queueListSchema,
} from '@memdb/clustermanager/parts/requests/job-schemas.js';
import type {
  elementPageSchema,
  keyContentSchema,
  keyListSchema,
  prefixStepSchema,
} from '@memdb/clustermanager/parts/requests/key-browser-schemas.js';
import type {
  casResultSchema,
  clusterSchema,
  conflictsSchema,
  eventSchema,
  explanationSchema,
  limitSchema,
  nodeSchema,
  previewSchema,
  ringSchema,
  sampleSchema,
} from '@memdb/clustermanager/parts/requests/schemas.js';
import type { applicationAccessSchema, applicationsSchema } from '../../src/requests/application-schemas.js';

/** The types of the REST API's responses, derived from its schemas. */
export type Cluster = (typeof clusterSchema)['_output'];
export type Databases = (typeof databasesSchema)['_output'];
export type NodeDocument = (typeof nodeSchema)['_output'];
export type Limit = (typeof limitSchema)['_output'];
export type Preview = (typeof previewSchema)['_output'];
export type Ring = (typeof ringSchema)['_output'];
export type Sample = (typeof sampleSchema)['_output'];
export type ClusterEvent = (typeof eventSchema)['_output'];
export type Explanation = (typeof explanationSchema)['_output'];
export type Conflicts = (typeof conflictsSchema)['_output'];
export type Comparison = (typeof casResultSchema)['_output'];
export type Activity = (typeof activitySchema)['_output'];
export type Connections = (typeof connectionsSchema)['_output'];
export type SlowRequests = (typeof slowRequestsSchema)['_output'];
export type Usage = (typeof usageSchema)['_output'];
export type ElementPage = (typeof elementPageSchema)['_output'];
export type KeyList = (typeof keyListSchema)['_output'];
export type PrefixStep = (typeof prefixStepSchema)['_output'];
export type Applications = (typeof applicationsSchema)['_output'];
export type ApplicationAccess = (typeof applicationAccessSchema)['_output'];
export type Application = Applications['applications'][number];
export type KeyContent = (typeof keyContentSchema)['_output'];
export type TreeLevel = (typeof treeLevelSchema)['_output'];
export type CounterList = (typeof counterListSchema)['_output'];
export type LockList = (typeof lockListSchema)['_output'];
export type QueueList = (typeof queueListSchema)['_output'];
export type JobList = (typeof jobListSchema)['_output'];
export type JobCount = (typeof jobCountSchema)['_output'];
export type ChangedJobs = (typeof changedJobsSchema)['_output'];
export type IndexList = (typeof indexListSchema)['_output'];
export type IndexRows = (typeof indexRowsSchema)['_output'];
