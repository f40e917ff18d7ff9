import { randomUUID } from 'node:crypto';
import { connect } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import test from 'ava';
import { startCluster } from '../../../src/cli/testing.js';
import { deadlineMs, hold } from './events.js';

const [USERS, EVENTS_PER_CALL, WRITERS] = [5000, 500, 4];
const EVENT_TTL_MS: number = 30 * 86_400_000;
const [MAX, WINDOW_MS, CALLERS] = [5n, 1000, 20];
/** The ranges and the limiter go on for so long in the full application. */
const FULL_MS = 5000;

test("the guide's events and limiter hold until their application is full, with a node dead", async (t) => {
  t.timeout(20 * deadlineMs);
  const cluster = await startCluster({ nodes: 3 });
  t.teardown(() => cluster.stop());
  const { clientUrl } = await cluster.createApp('shop', { memory: '64MiB' });
  await using db = await connect(clientUrl, { timeoutMs: deadlineMs, connectTimeoutMs: deadlineMs });
  await cluster.kill(2);

  const counts = { events: 0, ranges: 0, tryAdds: 0 };
  const newest = new Map<number, string>();
  const admitted = new Map<number, bigint>();
  let [begun, isOver] = [0, false];
  const record = async (): Promise<boolean> => {
    const events = Array.from({ length: EVENTS_PER_CALL }, () => {
      const user = begun % USERS;
      return { user, key: `event:user${user}:${new Date(1.8e12 + 1000 * begun++).toISOString()}:${randomUUID()}` };
    });
    const results = await resultsOf(
      db.setMany(
        events.map(({ key }) => [key, 'ordered']),
        { ttlMs: EVENT_TTL_MS },
      ),
    );
    for (const [at, { user, key }] of events.entries()) {
      const { error } = results[at];
      if (error !== undefined && error.code !== 'memory-full') throw error;
      if (error === undefined && key > (newest.get(user) ?? '')) newest.set(user, key);
      counts.events += Number(error === undefined);
    }
    return results.every(({ error }) => error === undefined);
  };
  const readLatest = async (): Promise<void> => {
    const user = counts.ranges++ % EVENTS_PER_CALL;
    const least = newest.get(user) ?? '';
    const { value } = await db.range({ prefix: `event:user${user}:`, reverse: true, limit: 2 }).next();
    if ((value?.key ?? '') < least) t.fail(`the latest event is ${value?.key}, and not ${least}`);
  };
  const logIn = async (): Promise<void> => {
    const window = Math.floor(Date.now() / WINDOW_MS);
    const logins = db.counter('logins:ada', { expiresAt: new Date((window + 1) * WINDOW_MS) });
    const { added } = await logins.tryAdd(1n, { max: MAX });
    admitted.set(window, (admitted.get(window) ?? 0n) + BigInt(added));
    counts.tryAdds++;
  };
  const repeat = async (call: () => Promise<void>): Promise<void> => {
    while (!isOver) await call().then(() => hold(5));
  };
  const fill = async (): Promise<void> => {
    await Promise.all(
      Array.from({ length: WRITERS }, async () => {
        while (await record());
      }),
    );
    const before = { ...counts };
    await hold(FULL_MS);
    t.true(counts.ranges > before.ranges && counts.tryAdds > before.tryAdds);
  };
  await Promise.all([
    fill().finally(() => {
      isOver = true;
    }),
    repeat(readLatest),
    ...Array.from({ length: CALLERS }, () => repeat(logIn)),
  ]);
  t.log(`${JSON.stringify(counts)}; the windows admitted ${[...admitted.values()]}`);
  t.true(counts.events > 400_000);
  t.deepEqual(
    [...admitted].filter(([, count]) => count > MAX),
    [],
  );
  t.true([...admitted.values()].slice(-3).includes(MAX));
});
