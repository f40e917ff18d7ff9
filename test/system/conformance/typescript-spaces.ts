import { type Client, type Job, queue, type Space, table } from '@memdb/client';

const MAILS = queue('mails');
const TICKETS = table<{ status: string }, { status: string }, { byStatus: ['status'] }>('ticket', undefined, {
  byStatus: ['status'],
});

/** The operations of cases.txt on the space with the case's key as its name. Those of Java are in ConformanceSpaces.java. */
export const SPACE_OPERATIONS: Readonly<Record<string, (space: Space, db: Client) => Promise<unknown>>> = {
  'space-get': (space) => space.get('k'),
  'space-get-many': async (space) => (await space.getMany(['k']))[0].value,
  'space-set': (space) => space.set('k', 'new'),
  'space-cas': (space) => space.cas('k', 'old', 'new'),
  'space-hash-set': (space) => space.hash('k').set('field', 'new'),
  'space-range': (space) => keysOf(space.range()),
  'space-delete-range': (space) => space.deleteRange({ prefix: 'ticket:' }),
  'space-changes': async (space) => (await space.changes().next()).value?.puts[0].key,
  'space-watch': (space) => kindsOf(space.watch()),
  'space-size': async (space) => (await space.size()).keys,
  'space-expire': (space) => space.expire({ ttlMs: 3_600_000 }),
  'space-drop': (space) => space.drop(),
  spaces: async (_, db) => (await Array.fromAsync(db.spaces())).join(' '),
  query: (space) => keysOf(space.table(TICKETS).by('byStatus', 'open').range()),
  count: (space) => space.table(TICKETS).by('byStatus', 'open').count(),
  enqueue: async (space) => (await space.enqueue(MAILS, {}))?.length,
  cancel: (space) => space.cancel(MAILS, 7),
  transaction: (space) =>
    space.transaction(async (tx) => {
      await tx.get('k');
      tx.enqueue(MAILS, {});
      return tx.add('credit', -10, { min: 0 });
    }),
  'transaction-range': (space) => space.transaction((tx) => keysOf(tx.range())),
  'transaction-bypass': (space) => space.transaction(async (tx) => `${await tx.get('k')} ${await space.get('k')}`),
  work: (_, db) => work(db, async (job) => job.data),
  finish: (_, db) => work(db, (job) => job.finish((tx) => tx.add('credit', 1))),
  once: (space, db) => work(db, (job) => job.once(space, () => true)),
};

/** Those of the first three events. */
export async function kindsOf(watch: AsyncIterable<{ readonly kind: string }>): Promise<string> {
  const kinds: string[] = [];
  for await (const { kind } of watch) if (kinds.push(kind) === 3) break;
  return kinds.join(' ');
}

async function keysOf(rows: AsyncIterable<{ readonly key: string }>): Promise<string> {
  return (await Array.fromAsync(rows, ({ key }) => key)).join(' ');
}

/** What the first job's handler gives, once its worker has stopped. */
async function work(db: Client, handler: (job: Job) => Promise<unknown>): Promise<unknown> {
  const { promise, resolve, reject } = Promise.withResolvers();
  await using _ = db.work(MAILS, (job) => handler(job).then(resolve), { onError: reject });
  return await promise;
}
