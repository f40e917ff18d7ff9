import { z } from '@hono/zod-openapi';
import { JOB_LIMITS, parseDurationMs } from '@memdb/protocol';
import { BATCH_OPERATIONS_MAX } from '../../limits.js';
import { strictObjectSchema } from '../../requests/exact-schema.js';
import { expirySchema, int64, valueSchema } from './data-schemas.js';

const JOBS_PER_TAKE_MAX = 100;

function duration(leastMs: number, mostMs: number, range: string) {
  const rule = `it is a time with its unit, such as "30s" or "500ms", ${range}`;
  const isInRange = (ms = -1): boolean => ms >= leastMs && ms <= mostMs;
  return z
    .string(rule)
    .refine((text) => isInRange(parseDurationMs(text)), rule)
    .optional();
}

const key = z.string().min(1);
const writeSchema = z.discriminatedUnion('do', [
  strictObjectSchema({ do: z.literal('set'), key, value: valueSchema, ...expirySchema.shape }),
  strictObjectSchema({ do: z.literal('delete'), key }),
  strictObjectSchema({ do: z.literal('add'), key, amount: int64, min: int64.optional(), max: int64.optional() }),
]);
export type Write = z.infer<typeof writeSchema>;

const writes = z
  .array(writeSchema)
  .max(BATCH_OPERATIONS_MAX)
  .optional()
  .describe("to keys of the job's space, in the same commit");
const lease = z.string().max(65_536).describe('as the take has returned it');

export const enqueueSchema = strictObjectSchema({
  data: z
    .unknown()
    .refine((data) => data !== undefined, 'it is missing; any JSON will do')
    .openapi({ description: 'any JSON' }),
  delay: duration(0, Number.POSITIVE_INFINITY, 'from 0s on').describe(
    'the job is due after this time; at once when absent',
  ),
  at: z.string().optional().describe('instead of delay: when the job is due, such as 2027-01-31T12:00:00Z'),
  key: z
    .union([key, z.int()])
    .optional()
    .describe('the jobs of a space that have the same key run one at a time, in order'),
  ifWaiting: z
    .enum(['append', 'replace', 'skip'])
    .optional()
    .describe('if jobs with that key are waiting; append when absent'),
  writes,
});

export const takeSchema = strictObjectSchema({
  most: z.int().min(1).max(JOBS_PER_TAKE_MAX).optional().describe('the most jobs; 1 when absent'),
  wait: duration(0, 60_000, 'up to 60s').describe('how long to wait for a job; 20s when absent'),
  lease: duration(100, JOB_LIMITS.leaseMs, 'from 100ms to 1d').describe(
    'a job runs again after this time without a renewal; 30s when absent',
  ),
  attempts: z.int().min(1).optional().describe('a job is kept as failed after so many; 25 when absent'),
  backoff: duration(0, 3_600_000, 'up to 1h').describe(
    'the pause after the first failure, which doubles with each; 1s when absent',
  ),
  perSpace: z.int().min(1).optional().describe('the most jobs of one space that run at once'),
});

export const takenSchema = z
  .object({
    jobs: z.array(
      z.object({
        id: z.string().describe('the same in each attempt, and unique among all spaces'),
        space: z.string(),
        spaceBase64: z.string().optional().describe('where it is no text'),
        key: z.string().nullable(),
        attempt: z.int().describe('from 1 on'),
        lease: z.string().describe('for renew, finish and fail'),
        data: z.unknown(),
      }),
    ),
  })
  .openapi('TakenJobs');

export const renewSchema = strictObjectSchema({ lease });
export const finishSchema = strictObjectSchema({ lease, writes });
export const failSchema = strictObjectSchema({ lease, error: z.string().describe('it is kept with the job') });

export const failedSchema = z
  .object({ retryAt: z.string().nullable().describe('when the next attempt is due; null if there is none') })
  .openapi('FailedAttempt');
