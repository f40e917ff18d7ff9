import { z } from '@hono/zod-openapi';
import { storeFields } from './store-schemas.js';

/** The fields that a node's report and the summary of all reports have in common. */
export const databaseFields = {
  database: z.number().int().describe('its number, 0 to 255'),
  name: z.string().exactOptional().describe('its application, and the number that it has there: shop/0'),
  keys: z.number().int().describe('approximate below 16'),
  memoryBytes: z.number().nullable().describe('what counts against its limit; null below 16'),
  limitBytes: z.number().nullable().describe('its setting database.N.max_memory'),
  budgetBytes: z
    .number()
    .nullable()
    .describe('where it evicts or refuses writes now: at its limit, or earlier if its replicas have less room'),
  limitState: z
    .enum(['near', 'reached'])
    .exactOptional()
    .describe('set if it refuses writes at its limit, or soon will'),
  eviction: z.string().describe('its setting database.N.eviction; below 16, what storage.eviction says'),
  proposer: z.number().int().nullable().describe('the node that runs its commands; null below 16, and before a write'),
  replicas: z.array(z.number().int()).describe('the nodes that own it, in the order of preference; empty below 16'),
  commandsPerSecond: z.number().nullable().describe('over the last three seconds; null below 16'),
  isRestoring: z.boolean().describe('it refuses commands until a restore has finished it'),
};

export const databasesSchema = z
  .object({
    databases: z.array(z.object({ ...databaseFields, ...storeFields, isAtomic: z.boolean() }).openapi('Database')),
    missing: z.array(z.object({ node: z.number().int(), reason: z.string() })).describe('the nodes that are left out'),
  })
  .openapi('Databases');
