import { z } from '@hono/zod-openapi';

/** How requests and answers name an application and its two stores. */

const store = z.enum(['main', 'redis']).optional();

export const applicationOption = z.string().max(64).optional();

export const storeOptions = {
  application: applicationOption.describe('names and database are then those that this application uses'),
  store: store.describe('of the application; redis if a database is given, and otherwise main'),
};

export const storeFields = {
  application: z.string().optional().describe('to which it belongs'),
  store,
  storeDatabase: z.number().int().optional().describe("its database in the application's Redis store"),
};
