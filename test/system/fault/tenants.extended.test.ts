import { connect, keyOf, MemDbError } from '@memdb/client';
import test from 'ava';
import { type Books, Tenants } from '../../../examples/tenants.js';
import { clusterWithApplication } from './application-cluster.js';
import { deadlineMs, within } from './events.js';

const TENANTS = Number(process.env.TENANTS ?? 10_000);
const [NODES, CALLERS] = [6, 50];
const PLAN = { centsPerUnit: 3, unitsPerDay: 1_000_000 };
const NAMES = Array.from({ length: TENANTS }, (_, at) => `t${at}`);
/** Its name is the beginning of others. */
const ERASED = 't7';

/** Each caller has tenants of its own, and goes through them in turn. */
async function forEachTenant(
  visit: (name: string, at: number) => Promise<unknown>,
  isOver = () => true,
): Promise<void> {
  const caller = async (_: unknown, first: number): Promise<void> => {
    for (let pass = 0; pass === 0 || !isOver(); pass++)
      for (let at = first; at < TENANTS && (pass === 0 || !isOver()); at += CALLERS) await visit(NAMES[at], at);
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
}

test('the books of many tenants are exact after a kill and a join, and one that was dropped is restored alone', async (t) => {
  t.timeout(20 * deadlineMs);
  const { cluster, clientUrl, memdb } = await clusterWithApplication(t, 'billing', {
    nodes: NODES + 1,
    initialMembers: NODES,
  });
  await using db = await connect(clientUrl);
  const tenants = new Tenants(db);

  const seen = { visits: 0, failures: 0, longestMs: 0 };
  const untilAnswered = async <Result>(call: (isRepeat: boolean) => Promise<Result>): Promise<Result> => {
    const beganAtMs = performance.now();
    for (let isRepeat = false; ; isRepeat = true, seen.failures++) {
      try {
        return await call(isRepeat);
      } catch (error) {
        const mayPass = error instanceof MemDbError && (error.retryable || error.outcome === 'unknown');
        if (!mayPass || performance.now() > beganAtMs + deadlineMs) throw error;
      } finally {
        seen.longestMs = Math.max(seen.longestMs, performance.now() - beganAtMs);
      }
    }
  };
  const expected = new Map<string, Books>(NAMES.map((name) => [name, { credit: 0, unbilled: 0, invoices: [] }]));
  const wrong: string[] = [];
  const visit = async (name: string, at: number): Promise<void> => {
    const { credit, unbilled, invoices } = expected.get(name) as Books;
    const [id, units] = [`${invoices.length}`, 1 + (at % 9)];
    const meter = (event: string) => untilAnswered(() => tenants.meter(name, event, units));
    await Promise.all([untilAnswered(() => tenants.payIn(name, id, 100)), meter(`${id} early`)]);
    await untilAnswered(async (isRepeat) => {
      const number = await tenants.bill(name);
      if (number !== invoices.length + 1 && !(isRepeat && number === undefined))
        wrong.push(`${name}: invoice ${number}`);
    });
    await Promise.all([meter(`${id} late`), meter(`${id} late`)]);
    const cents = (unbilled + units) * PLAN.centsPerUnit;
    expected.set(name, { credit: credit + 100 - cents, unbilled: units, invoices: [...invoices, cents] });
    seen.visits++;
  };
  const checkBooks = async (): Promise<void> => {
    await forEachTenant(async (name) => {
      const books = JSON.stringify(await untilAnswered(() => tenants.booksOf(name)));
      if (books !== JSON.stringify(expected.get(name))) wrong.push(`${name}: ${books}`);
    });
    t.deepEqual(wrong, []);
    t.deepEqual(await untilAnswered(() => Array.fromAsync(tenants.names())), NAMES.toSorted());
  };

  await forEachTenant((name) => untilAnswered(() => tenants.signUp(name, PLAN)));
  const moreVisits = (goal = seen.visits + TENANTS / 10): Promise<void> =>
    within(
      3 * deadlineMs,
      () => seen.visits >= goal,
      () => 'more visits',
    );
  const faults = async (): Promise<void> => {
    await moreVisits();
    const { owners } = await untilAnswered(() => db.explain(keyOf('tenant', ERASED)));
    const proposer = db.topology?.nodes.find(({ number }) => number === owners[0].node);
    const victim = cluster.node(cluster.addresses.indexOf(proposer?.address as string));
    await victim.kill();
    await moreVisits();
    cluster.node(NODES).launch();
    await moreVisits();
    await victim.start();
    const isGrown = (): boolean => db.topology?.nodes.length === NODES + 1 && db.topology.pendingOwners === undefined;
    await within(10 * deadlineMs, isGrown, () => 'the new node to have its partitions');
    await moreVisits();
  };
  let isOver = false;
  const beganAtMs = performance.now();
  await Promise.all([
    forEachTenant(visit, () => isOver),
    faults().finally(() => {
      isOver = true;
    }),
  ]);
  const seconds = (performance.now() - beganAtMs) / 1000;
  t.log(
    `${TENANTS} tenants, ${5 * seen.visits} transactions in ${seconds.toFixed(0)} s; ${seen.failures} calls failed and were repeated; the longest took ${seen.longestMs.toFixed(0)} ms`,
  );
  await checkBooks();

  await memdb('backup', '--to', 'backups');
  // A restore of more than the one tenant would take this back.
  await visit(`${ERASED}0`, 70);
  await untilAnswered(() => tenants.erase(ERASED));
  await t.throwsAsync(
    untilAnswered(() => tenants.meter(ERASED, 'too late', 1)),
    { message: 'there is no such tenant' },
  );
  t.deepEqual(await untilAnswered(() => db.space(keyOf('tenant', ERASED)).size()), { keys: 0, bytes: 0 });
  t.log(await memdb('restore', '--from', 'backups', '--app', 'billing', '--space', keyOf('tenant', ERASED)));
  await visit(ERASED, 7);
  await checkBooks();
});
