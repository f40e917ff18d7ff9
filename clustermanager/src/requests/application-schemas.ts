import { z } from '@hono/zod-openapi';
import { EVICTION_POLICIES } from '@memdb/protocol';
import { strictObjectSchema } from './exact-schema.js';

const memory = z
  .union([z.string(), z.number()], 'it must be a size such as "512MiB", or a number of bytes')
  .describe('the most that it may store: "512MiB", or bytes');
const eviction = z.enum(EVICTION_POLICIES).describe('what its Redis may evict at its limit');
const warnings = z.array(z.string());
const oldConnections = z
  .array(
    z.object({
      address: z.string(),
      node: z.number().int(),
      protocol: z.string(),
      clientName: z.string(),
      idleMs: z.number(),
    }),
  )
  .optional()
  .describe('during a rotation and at its end: the connections that use the earlier secret');
const room = z
  .object({ limitBytes: z.number(), plainBytes: z.number() })
  .optional()
  .describe('how much more fits the cluster: in the limits of applications, or as keys outside them');
const summary = {
  name: z.string(),
  state: z.enum(['active', 'rotating', 'restoring', 'removing']),
  keyPrefix: z.string(),
  databases: z.number().int(),
  returningDatabases: z.number().int().optional().describe('how many further ones it is giving back'),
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
  takeOver: z.string().optional().describe('an access key with atomic_from, whose databases and data it gets'),
});
export const applicationChangeBody = strictObjectSchema({
  memory: memory.optional(),
  eviction: eviction.optional(),
  databases: z.number().int().optional().describe('those that it gives back must be empty'),
});
export const applicationSchema = z.object({ ...summary, warnings, room, oldConnections }).openapi('Application');
export const applicationAccessSchema = z
  .object({
    ...summary,
    warnings,
    room,
    oldConnections,
    keyId: z.string(),
    clientUrl: z.string(),
    redisUrl: z.string().nullable(),
  })
  .openapi('ApplicationAccess');
export const applicationsSchema = z
  .object({
    applications: z.array(
      z.object({
        ...summary,
        firstDatabase: z.number().int().describe('what the other routes call its database 0'),
        earlierKeyId: z.string().optional().describe('during a rotation: the id of the earlier secret'),
        reason: z.string().optional().describe('during a removal: why that has not ended'),
      }),
    ),
    warnings,
  })
  .openapi('Applications');
