import { z } from '@hono/zod-openapi';
import { parseDurationMs, parseExpiresAtMs } from '@memdb/protocol';
import { BATCH_OPERATIONS_MAX } from '../../limits.js';
import { strictObjectSchema } from '../../requests/exact-schema.js';
import type { RequestedExpiry } from '../../requests/expiry.js';
import { badRequest } from '../../requests/problem.js';
import { base64Schema, hasOneValue, keyQuery, ONE_VALUE } from '../../requests/schemas.js';

// The schemas of the data routes.

/** A time to live. The unit is required, so that seconds cannot be mistaken for milliseconds. */
const ttlSchema = z
  .string('it must be text with a unit, such as "60s" or "500ms"')
  .refine(
    (ttl) => (parseDurationMs(ttl) ?? 0) >= 1,
    'it is a time from 1ms on with its unit, such as 500ms, 30s, 5m, 2h or 7d',
  )
  .describe('time after which the value is over, such as 500ms, 30s, 1h30m or 7 days; it stays when absent');

const expiry = {
  ttl: ttlSchema.optional(),
  expiresAt: z
    .string('it must be a time with its zone, such as "2027-01-31T12:00:00Z"')
    .optional()
    .describe('instead of ttl: when the value expires, such as 2027-01-31T12:00:00Z'),
};

/** Reads the `ttl` or `expiresAt` of a write. Throws ApiError. */
export function parseExpiry({
  ttl,
  expiresAt,
}: {
  ttl?: string | undefined;
  expiresAt?: string | undefined;
}): RequestedExpiry {
  if (expiresAt === undefined) return { ttlMs: ttl === undefined ? undefined : parseDurationMs(ttl) };
  if (ttl !== undefined) throw badRequest('Give ttl or expiresAt, not both.');
  const ms = parseExpiresAtMs(expiresAt);
  if (typeof ms === 'string') throw badRequest(`expiresAt ${ms}.`);
  return { expiresAt: new Date(ms) };
}

const consistency = z
  .enum(['one', 'quorum', 'all', 'serial'])
  .optional()
  .describe('replicas that answer first, or serial: linearizable; quorum when absent');

/** A script with an unset variable must not reach the main store, so the name is not empty. */
export const spaceQuery = strictObjectSchema({
  ...keyQuery.shape,
  space: z
    .string()
    .min(1, 'it is the name of a space, and not empty')
    .max(16_384)
    .optional()
    .describe('the space that has the keys, as encoding says; the main store when absent'),
});

export const oneSpaceQuery = strictObjectSchema({
  ...keyQuery.shape,
  space: spaceQuery.shape.space.unwrap().describe('the name of the space, as encoding says'),
});

export const readQuery = strictObjectSchema({ ...spaceQuery.shape, consistency });
export const writeQuery = strictObjectSchema({ ...spaceQuery.shape, consistency, ...expiry });
export const counterQuery = strictObjectSchema({ ...keyQuery.shape, consistency });
export const expirySchema = strictObjectSchema(expiry);

export const readHeaders = z.object({
  'if-match': z.string().optional().describe('ETags: 412 unless one is that of the value'),
  'if-none-match': z.string().optional().describe('ETags that the client has: 304 when one is that of the value'),
});

export const writeHeaders = z.object({
  'if-match': z.string().optional().describe('an ETag: only while the key has that version; *: only if it has a value'),
  'if-none-match': z.string().optional().describe('*: only if the key has no value'),
});

export const listQuery = strictObjectSchema({
  ...spaceQuery.shape,
  prefix: z.string().max(16_384).optional().describe('only keys that begin so'),
  cursor: z.string().max(8192).optional().describe('of the page before; absent or empty for the first'),
});

export const listSchema = z
  .object({
    keys: z.array(z.string()),
    keysBase64url: z.array(z.string()).describe('those that are no text, as paths take them with encoding=base64url'),
    cursor: z.string().nullable().describe('for the next page; null: this was the last'),
  })
  .openapi('KeyPage');

const bound = z.string().max(32_768).optional();
export const flagSchema = z.enum(['true', 'false']).optional();

export const rangeQuery = strictObjectSchema({
  prefix: bound.describe('only keys that begin so'),
  start: bound.describe('the lowest key, as a whole, also with reverse'),
  end: bound.describe('only keys below this one'),
  delimiter: bound.describe('keys that have this behind the prefix come as one folder'),
  space: spaceQuery.shape.space,
  encoding: keyQuery.shape.encoding.describe('of those five; utf8 when absent'),
  reverse: flagSchema.describe('true begins with the highest key'),
  values: flagSchema.describe('false leaves the values out'),
  limit: z
    .string()
    .regex(/^[1-9]\d{0,14}$/, 'it is a whole number from 1 to 1000')
    .optional()
    .describe('the most rows, up to 1000; that many when absent'),
  cursor: z.string().optional().describe('of the page before; absent or empty for the first'),
});

export const rangeSchema = z
  .object({
    rows: z.array(
      z.object({
        key: z.string().optional(),
        keyBase64: z.string().optional().describe('where it is no text'),
        value: z.string().optional(),
        valueBase64: z.string().optional().describe('where it is no text'),
        collection: z.string().optional().describe('hash, set, zset, list, stream or space, which have no value'),
        isFolder: z.boolean().optional().describe('the row stands for all keys that begin with its key'),
      }),
    ),
    cursor: z.string().nullable().describe('for the next page; null: this was the last'),
  })
  .openapi('RangePage');

const AMOUNT_RULE = 'it must be a whole number of 64 bits, in quotes beyond 2^53';
export const int64 = z.union([z.int(AMOUNT_RULE), z.string().regex(/^-?\d{1,19}$/, AMOUNT_RULE)], AMOUNT_RULE);

export const amountSchema = strictObjectSchema({
  amount: int64
    .optional()
    .describe('a whole number of 64 bits, as text beyond 2^53; 1 when absent. Negative ones subtract'),
});

export const counterAddSchema = strictObjectSchema({ ...amountSchema.shape, consistency, ...expiry });

export const tryAddSchema = strictObjectSchema({
  amount: int64.optional().describe('a positive whole number, as text beyond 2^53; 1 when absent'),
  max: int64.describe('the most that the counter may reach'),
  ...expiry,
});

export const tryAddResultSchema = z
  .object({
    added: z.boolean().describe('false: the amount did not fit, and nothing was counted'),
    remaining: int64.describe('how much more fits now; text beyond 2^53'),
    retryAfterMs: z.int().optional().describe('when the amount will fit: 0 if it was added, absent if it never will'),
  })
  .openapi('TryAddResult');

export const quorumQuery = strictObjectSchema({
  ...keyQuery.shape,
  replies: z
    .string()
    .regex(/^(?:quorum|all|[1-7])$/, 'it is quorum, all, or a number from 1 to 7')
    .optional()
    .describe('replicas that must answer: quorum, all or a number; quorum when absent'),
});

const versionFields = {
  value: z.string().optional().describe('absent if the key has no value'),
  valueBase64: z.string().optional().describe('where it is no text'),
  etag: z.string().optional(),
};

export const quorumSchema = z
  .object({
    ...versionFields,
    expiresAt: z.string().optional(),
    agreed: z.boolean().describe('whether every replica that answered held the newest version'),
    responses: z.array(
      z.object({
        node: z.number().int(),
        ...versionFields,
        code: z.string().optional().describe('why it gave no answer'),
      }),
    ),
  })
  .openapi('QuorumValue');

/** Schema of a value in a JSON body. A string is stored without its quotes, anything else as its JSON source text. */
export const valueSchema = z
  .unknown()
  .refine((value) => value !== undefined && value !== null, 'it is missing; text, a number or any other JSON will do')
  .openapi({ description: 'text as it is; a number, an object and so on as JSON' });

const textKey = z.string().min(1);

export const pairSchema = strictObjectSchema({ key: textKey, value: valueSchema, ...expiry });

export const createSchema = z.record(z.string().min(1), valueSchema).openapi({ example: { 'user:1': 'Ada' } });

export const namedKeySchema = strictObjectSchema({ key: textKey.optional() });

const batchKey = {
  key: textKey.optional(),
  keyBase64: base64Schema.min(1).optional().describe('for keys that are no text'),
};
const ONE_KEY_REQUIRED_ERROR = { message: 'give key or keyBase64, one of them' };
const hasOneKey = (operation: { key?: string | undefined; keyBase64?: string | undefined }): boolean =>
  (operation.key === undefined) !== (operation.keyBase64 === undefined);

const batchOperationSchema = z
  .discriminatedUnion('do', [
    strictObjectSchema({ do: z.literal('get'), ...batchKey }),
    strictObjectSchema({
      do: z.literal('set'),
      ...batchKey,
      value: z.string().optional(),
      valueBase64: base64Schema.optional(),
      ...expiry,
    }),
    strictObjectSchema({ do: z.literal('delete'), ...batchKey }),
  ])
  .refine(hasOneKey, ONE_KEY_REQUIRED_ERROR)
  .refine((operation) => operation.do !== 'set' || hasOneValue(operation), ONE_VALUE);

export type BatchOperation = z.infer<typeof batchOperationSchema>;

export const batchSchema = strictObjectSchema({
  operations: z.array(batchOperationSchema).min(1).max(BATCH_OPERATIONS_MAX),
  consistency,
});

export const batchResultsSchema = z
  .object({
    results: z.array(
      z.object({
        status: z.number().int().describe('as the operation alone would be answered'),
        value: z.string().optional(),
        valueBase64: z.string().optional().describe('where it is no text'),
        etag: z.string().optional(),
        code: z.string().optional().describe('why it failed'),
        outcome: z.enum(['not-applied', 'unknown']).optional(),
        detail: z.string().optional(),
      }),
    ),
  })
  .openapi('BatchResults');
