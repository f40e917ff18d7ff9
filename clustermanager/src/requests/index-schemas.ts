import { z } from '@hono/zod-openapi';
import { strictObjectSchema } from './exact-schema.js';
import { keyFactsSchema, keyListSchema } from './key-browser-schemas.js';
import { valueSchema } from './schemas.js';

/** The requests and answers about the indexes of a space. */

const count = z.number().int();
const definitionShape = {
  prefix: z.string().describe('of the keys of its table'),
  fields: z.array(z.string()).readonly(),
  unique: z.boolean(),
};

export const indexListSchema = z
  .object({
    indexes: z.array(
      z.object({
        ...definitionShape,
        entries: count,
        bytes: count,
        keysDone: count.describe('the keys that its build has looked at'),
        keysLeft: count.describe('0 once it is complete'),
      }),
    ),
  })
  .openapi('IndexList');

const fieldValue = z
  .string()
  .describe('the JSON of a string, a number, a boolean or null, so that a long number keeps its digits');

export const indexQuerySchema = strictObjectSchema({
  index: strictObjectSchema(definitionShape),
  values: z.array(fieldValue).describe('of its first fields'),
  start: fieldValue.optional().describe('the lowest value of the next field, as JSON'),
  end: fieldValue.optional().describe('the first value of that field that is left out, as JSON'),
  reverse: z.boolean().optional(),
  cursor: z.string().optional().describe('that of the previous answer'),
});

export const indexRowsSchema = z
  .object({
    rows: z.array(keyFactsSchema.pick({ key: true, keyBase64: true }).extend(valueSchema.shape)),
    count: count.describe('of all pages'),
    cursor: keyListSchema.shape.cursor,
  })
  .openapi('IndexRows');
