import { z } from '@hono/zod-openapi';
import { strictObjectSchema } from './exact-schema.js';
import { missingSchema } from './inspection-schemas.js';
import { keyFactsSchema, keyListQuery, keyListSchema, prefixOptions } from './key-browser-schemas.js';

/** The requests and answers that list the keys, counters and locks of an application, or of the whole cluster. */

const flag = z.enum(['true', 'false']).optional();
const nameShape = keyFactsSchema.pick({ key: true, keyBase64: true }).shape;
const { application: _, ...listOptions } = keyListQuery.shape;

export const treeQuery = strictObjectSchema({
  ...listOptions,
  delimiter: z
    .string()
    .optional()
    .describe('the text that ends a folder; a colon when absent, and empty for no folders'),
  reverse: flag.describe('true begins with the highest name'),
  counts: flag.describe('true also counts the keys in the folders, as far as that is cheap'),
});

export const treeLevelSchema = z
  .object({
    rows: z
      .array(
        keyFactsSchema.partial({ bytes: true, expiresAt: true }).extend({
          keys: z
            .number()
            .int()
            .optional()
            .describe('of a folder that was counted, at any depth, with each space as one'),
          spaces: z.number().int().optional().describe('how many of those are spaces, if any'),
          hasMoreKeys: z.literal(true).optional().describe('the count has stopped there'),
        }),
      )
      .describe('a folder has the type folder. Keys lack size and expiry if their values take too long to read'),
    isBuilding: z.boolean().describe('the nodes are still building the index; ask again with the cursor'),
    cursor: keyListSchema.shape.cursor,
  })
  .openapi('TreeLevel');

export const counterListQuery = strictObjectSchema({
  ...prefixOptions,
  fresh: flag.describe('true begins a new search for names'),
});

export const counterListSchema = z
  .object({
    counters: z.array(
      z.object({
        ...nameShape,
        value: z.string().describe('in decimal, as it is now'),
        expiresAt: z.iso.datetime().nullable().describe('of the last of its adds'),
      }),
    ),
    found: z.number().int().describe('how many names the search has found'),
    hasMore: z.boolean().describe('a longer prefix shows the others'),
    isSearching: z.boolean(),
    searchedAtMs: z
      .number()
      .nullable()
      .describe('younger counters may be missing; null until the first search has ended'),
  })
  .openapi('CounterList');

export const lockListQuery = strictObjectSchema(prefixOptions);

const ticketSchema = z.object({
  id: z.string(),
  address: z.string().optional().describe('of its program, if a node remembers it'),
  leaseMs: z.number(),
  writtenAtMs: z
    .number()
    .optional()
    .describe("when it has joined the line or was last renewed, by its program's clock"),
  value: z.string().optional().describe('the first 256 characters of what a candidate of an election publishes'),
});

export const lockListSchema = z
  .object({
    locks: z.array(
      z.object({
        ...nameShape,
        kind: z.enum(['lock', 'election', 'period']),
        holder: ticketSchema,
        waiters: z.array(ticketSchema).describe('the first twenty'),
        waiting: z.number().int(),
      }),
    ),
    hasMore: counterListSchema.shape.hasMore,
    missing: missingSchema,
  })
  .openapi('LockList');
