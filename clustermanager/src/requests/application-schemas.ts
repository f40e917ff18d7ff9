import { z } from '@hono/zod-openapi';
import { EVICTION_POLICIES } from '@memdb/protocol';
import { strictObjectSchema } from './exact-schema.js';

const memory = z
  .union([z.string(), z.number()], 'it must be a size such as "512MiB", or a number of bytes')
  .describe('the most that it may store: "512MiB", or bytes');
const eviction = z.enum(EVICTION_POLICIES).describe('what its Redis may evict at its limit');
const warnings = z.array(z.string());
const summary = {
  name: z.string(),
  state: z.enum(['active', 'rotating', 'restoring', 'removing']),
  keyPrefix: z.string(),
  databases: z.number().int(),
  usedBytes: z.number(),
  limitBytes: z.number(),
  limitState: z.enum(['near', 'reached']).optional().describe('from 80 % of the limit on, unless eviction makes room'),
  eviction,
};

export const applicationParameter = z.object({ name: z.string() });
export const newApplicationBody = strictObjectSchema({
  name: z.string(),
  memory,
  eviction: eviction.optional(),
  databases: z.number().int().optional(),
});
export const applicationChangeBody = strictObjectSchema({ memory: memory.optional(), eviction: eviction.optional() });
export const applicationSchema = z.object({ ...summary, warnings }).openapi('Application');
export const applicationAccessSchema = z
  .object({ ...summary, warnings, keyId: z.string(), clientUrl: z.string(), redisUrl: z.string().nullable() })
  .openapi('ApplicationAccess');
export const applicationsSchema = z
  .object({
    applications: z.array(
      z.object({ ...summary, firstDatabase: z.number().int().describe('what the other routes call its database 0') }),
    ),
    warnings,
  })
  .openapi('Applications');
