import { z } from '@hono/zod-openapi';
import { ELEMENTS_TYPES } from '@memdb/protocol';
import { DATABASE_NUMBER_MAX } from '../limits.js';
import { strictObjectSchema } from './exact-schema.js';
import { base64Schema, hasOneValue, isLockSchema, keyParameter, keyQuery, ONE_VALUE, valueSchema } from './schemas.js';
import { storeFields, storeOptions } from './store-schemas.js';

/** The requests and answers that list keys, edit collections and delete prefixes. */

export const databaseOption = z
  .string()
  .refine(
    (digits) => /^\d{1,3}$/.test(digits) && Number(digits) <= DATABASE_NUMBER_MAX,
    `it is a number from 0 to ${DATABASE_NUMBER_MAX}`,
  )
  .optional()
  .describe('the Redis database; 0 when absent');

export const prefixOptions = {
  prefix: z.string().max(16_384).optional().describe('only keys that begin so'),
  encoding: z.enum(['utf8', 'base64url']).optional().describe('of the prefix; utf8 when absent'),
};

const cursorOption = z.string().optional().describe('that of the previous answer; absent at first');
const nextCursor = z.string().nullable().describe('for the next request; null after the last');

const holderOptions = {
  ...storeOptions,
  database: databaseOption,
  space: keyParameter.shape.key.optional().describe('the space that has the keys; encoded as the key or prefix is'),
};

export const keyInDatabaseQuery = strictObjectSchema({ ...keyQuery.shape, ...holderOptions });
export const spaceQuery = strictObjectSchema({ ...keyQuery.shape, application: storeOptions.application });
export const pagedKeyQuery = strictObjectSchema({ ...keyInDatabaseQuery.shape, cursor: cursorOption });
export const keyListQuery = strictObjectSchema({
  ...holderOptions,
  ...prefixOptions,
  cursor: cursorOption,
});
export const prefixParameter = z.object({ prefix: keyParameter.shape.key });

export const keyFactsSchema = z.object({
  key: z.string(),
  keyBase64: z.string().optional().describe('where it is not UTF-8'),
  type: z.string(),
  bytes: z.number().describe('the length of a string, the MEMORY USAGE of a collection, or the size of a space'),
  elements: z.number().optional().describe('of a collection, or the keys of a space'),
  expiresAt: z.iso.datetime().nullable(),
  jobs: z.number().optional().describe('of a space that has jobs or receipts'),
  receipts: z.number().optional(),
  isLock: isLockSchema,
});

export const keyContentSchema = z
  .object({
    ...valueSchema.shape,
    ...keyFactsSchema.shape,
    type: z.string().describe('none if the key is absent'),
  })
  .openapi('KeyContent');

export const keyListSchema = z
  .object({
    keys: z.array(z.object({ database: z.number().int(), ...keyFactsSchema.shape, ...storeFields })),
    cursor: nextCursor,
  })
  .openapi('KeyList');

export const prefixStepSchema = z.object({
  keys: z.number().int().describe('in this step, with each space as one'),
  spaces: z.number().int().describe('how many of those are spaces'),
  keysInSpaces: z.number().int().describe('the keys inside those spaces'),
  jobs: z.number().int().describe('the jobs in those spaces'),
  locks: z.number().int().describe('the held locks, which stay, and are not among the keys'),
  hasLocks: z.literal(true).optional().describe('in a count: locks is not 0'),
  cursor: nextCursor,
});

const editableTypeSchema = z.enum(ELEMENTS_TYPES);

export const elementPageSchema = z
  .object({
    type: editableTypeSchema,
    size: z.number().describe('the number of all its elements'),
    elements: z.array(
      z.object({
        field: valueSchema.optional().describe('of a hash; for an entry of a stream its id'),
        value: valueSchema,
        score: z.string().optional().describe('of a sorted set'),
        index: z.number().optional().describe('in a list or sorted set'),
        expiresAt: z.iso.datetime().optional().describe('of a field that expires'),
      }),
    ),
    groups: z
      .array(
        z.object({
          name: valueSchema,
          consumers: z.number(),
          pending: z.number(),
          lastDeliveredId: z.string(),
          lag: z.number().nullable().describe('entries that it has yet to read; null: unknown'),
        }),
      )
      .optional()
      .describe('the consumer groups of a stream'),
    cursor: nextCursor,
  })
  .openapi('ElementPage');

const givenBytesSchema = strictObjectSchema({
  value: z.string().optional(),
  valueBase64: base64Schema.optional(),
}).refine(hasOneValue, ONE_VALUE);

const givenElementSchema = strictObjectSchema({
  field: givenBytesSchema.optional(),
  value: givenBytesSchema.optional(),
  score: z.string().max(64).optional(),
  index: z.number().int().min(0).optional(),
});

export const elementEditSchema = strictObjectSchema({
  type: editableTypeSchema,
  before: givenElementSchema.optional().describe('the element to replace or remove'),
  after: givenElementSchema.optional().describe('the element to add, or to put in its place'),
  ifUnchanged: z
    .boolean()
    .optional()
    .describe(
      'true: only if `before` still has its given value or score, and no other element has the name of `after`',
    ),
});

export const expirySchema = strictObjectSchema({
  ttlMs: z.number().int().min(1).nullable().describe('milliseconds after which the key expires; null: never'),
});

export const appliedSchema = z.object({ applied: z.boolean() });
