import { z } from '@hono/zod-openapi';

/** An object schema that refuses unknown fields. If typos were ignored, `gracefull=true` would kill a node at once. */
export function strictObjectSchema<Shape extends z.ZodRawShape>(shape: Shape): z.ZodObject<Shape, z.core.$strict> {
  const known = Object.keys(shape);
  const error = (issue: z.core.$ZodRawIssue): string | undefined => {
    if (issue.code !== 'unrecognized_keys') return undefined;
    const unknown = issue.keys.map((name) => JSON.stringify(name)).join(', ');
    return `it takes ${known.length === 0 ? 'nothing' : known.join(', ')}; there is no ${unknown}`;
  };
  return z.strictObject(shape, { error });
}
