import { z } from '@hono/zod-openapi';
import { JOB_ID_BYTES, JOB_LIMITS } from '@memdb/protocol';
import { strictObjectSchema } from './exact-schema.js';
import { missingSchema } from './inspection-schemas.js';
import { keyParameter } from './schemas.js';
import { storeOptions } from './store-schemas.js';

/** The requests and answers with which an operator sees and mends jobs. */

const count = z.number().int();
const notText = z.string().optional().describe('where it is not UTF-8');
const queueShape = { queue: z.string(), queueBase64: notText };
const spaceShape = { space: z.string(), spaceBase64: notText };

export const queuesQuery = strictObjectSchema({
  application: storeOptions.application,
  space: keyParameter.shape.key.optional().describe('only the jobs of this space'),
});

export const queueQuery = strictObjectSchema({
  ...queuesQuery.shape,
  queue: z.string().min(1).max(JOB_LIMITS.queueNameBytes),
});

export const stoppedJobsQuery = strictObjectSchema({ ...queueQuery.shape, state: z.enum(['failed', 'held']) });

const id = z
  .string()
  .regex(new RegExp(`^[\\da-f]{${2 * JOB_ID_BYTES}}$`, 'i'), `it has ${2 * JOB_ID_BYTES} hexadecimal digits`)
  .optional()
  .describe('only this failed job; with its space it is found faster');

export const failedJobsQuery = strictObjectSchema({ ...queueQuery.shape, id });

export const chosenJobsQuery = strictObjectSchema({ ...stoppedJobsQuery.shape, id }).refine(
  ({ state, id }) => id === undefined || state === 'failed',
  'only a failed job is chosen by its id',
);

export const queueListSchema = z
  .object({
    queues: z.array(
      z.object({
        ...queueShape,
        waiting: count,
        running: count,
        failed: count,
        held: count,
        oldest: z
          .object({ ...spaceShape, seconds: z.number() })
          .nullable()
          .describe('the job that has been due longest without being taken'),
      }),
    ),
    missing: missingSchema,
  })
  .openapi('QueueList');

export const jobListSchema = z
  .object({
    jobs: z.array(
      z.object({
        id: z.string(),
        ...queueShape,
        ...spaceShape,
        key: z.string().describe('empty for none'),
        keyBase64: notText,
        attempts: count,
        firstDueAt: z.iso.datetime(),
        failedAt: z.iso.datetime().nullable(),
        isLate: z.boolean().describe('it was first due over seven days ago, so its once would fail with too-late'),
        error: z.string().describe('of its last attempt'),
        errorBase64: notText,
        data: z.string().optional().describe('only if the request has an id'),
        dataBase64: notText,
      }),
    ),
    hasMore: z.boolean(),
    missing: missingSchema,
  })
  .openapi('JobList');

export const jobCountSchema = z.object({
  jobs: count,
  late: count.describe('those that are isLate'),
  missing: missingSchema,
});

export const changedJobsSchema = z.object({ jobs: count.describe('how many it has changed'), missing: missingSchema });
