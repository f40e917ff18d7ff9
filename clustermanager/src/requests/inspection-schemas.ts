import { z } from '@hono/zod-openapi';
import { strictObjectSchema } from './exact-schema.js';
import { databaseOption, prefixOptions } from './key-browser-schemas.js';
import { nodeParameter } from './schemas.js';
import { applicationOption, storeFields, storeOptions } from './store-schemas.js';

/** The requests and answers about what clients do, and what takes the memory. */

const namedKeyShape = {
  database: z.number().int().describe('the Redis database'),
  key: z.string(),
  keyBase64: z.string().optional().describe('where it is not UTF-8'),
  ...storeFields,
};

export const reportQuery = strictObjectSchema({ application: applicationOption.describe('only what belongs to it') });

const sampledKeyShape = {
  ...namedKeyShape,
  inner: z
    .object({ key: namedKeyShape.key, keyBase64: namedKeyShape.keyBase64 })
    .optional()
    .describe('key is a space, and this key in it is meant'),
  keyCut: z.boolean().optional().describe('only its first 256 bytes are known'),
  counter: z.boolean().optional().describe('it is the name of a counter'),
};

export const missingSchema = z
  .array(z.object({ node: z.number().int(), reason: z.string() }))
  .describe('the nodes whose part is missing');

const ratesShape = {
  operationsPerSecond: z.number(),
  writesPerSecond: z.number(),
  averageMs: z.number().describe('from the arrival of a request at its node to the reply'),
};

const namedRatesSchema = z.array(z.object({ name: z.string(), perSecond: z.number() }));

export const activitySchema = z
  .object({
    keys: z.array(z.object({ ...sampledKeyShape, ...ratesShape })).describe('the hottest first'),
    clients: z.array(
      z.object({
        clientKey: z.string().describe('the id of a key of the keys file; empty for clients that have not logged in'),
        application: storeFields.application,
        ...ratesShape,
        errorsPerSecond: z.number(),
        operations: namedRatesSchema,
        errors: namedRatesSchema,
      }),
    ),
    missing: missingSchema,
  })
  .openapi('Activity');

const clientShape = {
  node: z.number().int(),
  protocol: z.enum(['memdb', 'redis']),
  address: z.string().describe('of the client'),
  clientKey: z.string(),
  clientName: z.string().describe('as set by CLIENT SETNAME'),
};

export const slowRequestsSchema = z
  .object({
    thresholdMs: z.number().describe('the setting log.slow'),
    requests: z.array(
      z.object({
        ...clientShape,
        ...sampledKeyShape,
        id: z.number().int().describe('as in SLOWLOG GET at its node'),
        atMs: z.number().describe('when it began, in Unix milliseconds'),
        tookMs: z.number(),
        operation: z.string(),
        stages: z.string().describe('each stage with the milliseconds after which it was reached'),
        error: z.string().optional(),
      }),
    ),
    missing: missingSchema,
  })
  .openapi('SlowRequests');

export const connectionsSchema = z
  .object({
    connections: z.array(
      z.object({
        ...clientShape,
        ageMs: z.number(),
        idleMs: z.number(),
        requests: z.number(),
        lastOperation: z.string(),
        unsentBytes: z.number().describe('of replies that the client has not read'),
        database: z.number().int().optional(),
        ...storeFields,
        library: z.string().optional(),
        state: z.enum(['blocked', 'subscribed', 'transaction']).optional(),
      }),
    ),
    missing: missingSchema,
  })
  .openapi('Connections');

export const connectionParameters = nodeParameter.extend({
  address: z.string().min(1).max(255).describe('of the client, as GET /connections gives it'),
});

export const disconnectedSchema = z.object({ node: z.number().int(), address: z.string() });

export const usageQuery = strictObjectSchema({
  ...storeOptions,
  store: storeOptions.store.describe('without it and a database, both stores'),
  database: databaseOption.describe('all databases when absent'),
  ...prefixOptions,
});

const sizeShape = { keys: z.number(), bytes: z.number(), expiring: z.number().describe('keys with an expiry') };

export const usageSchema = z
  .object({
    ...sizeShape,
    replicas: z.number().int().describe('all sizes are those of one replica'),
    prefixes: z
      .array(z.object({ ...namedKeyShape, ...sizeShape }))
      .describe('the largest groups of keys that agree up to the next : or /, with that prefix as key'),
    other: z.object(sizeShape).describe('the keys in none of those groups'),
    isExact: z.boolean().describe('false: there were too many groups to count, and the listed ones may be larger'),
    largest: z.array(
      z.object({ ...namedKeyShape, type: z.string(), bytes: z.number(), expiresAt: z.iso.datetime().nullable() }),
    ),
    counterBytes: z.number(),
    deletedBytes: z.number().describe('of deleted and expired keys that wait for their purge'),
  })
  .openapi('Usage');
