import { connect, keyOf, MemDbError, table } from '@memdb/client';
import test from 'ava';
import { z } from 'zod';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';
import { clusterWithApplication, loginHeaders, startManager } from './application-cluster.js';
import { deadlineMs, within } from './events.js';

const random = new SimRandom(1);
const ROWS = Number(process.env.ROWS ?? 200_000);
const [STATUSES, OWNERS] = [['open', 'closed'], 20];
const Ticket = z.object({ status: z.string(), owner: z.int(), rank: z.int() });
const before = table('ticket', Ticket, { byStatus: ['status'] });
const after = table('ticket', Ticket, { byStatus: ['status'], byOwner: ['owner', 'rank'] });
const anyTicket = () => ({ status: STATUSES[random.below(2)], owner: random.below(OWNERS), rank: random.below(1000) });

test('each query equals a scan after an index was added beside an old program, a new one and HTTP, while a node was killed', async (t) => {
  t.timeout(20 * deadlineMs);
  const { cluster, clientUrl, environment } = await clusterWithApplication(t, 'desk');
  const { url } = await startManager(t, cluster, environment);
  const headers = await loginHeaders(url, clientUrl);
  await using oldProgram = await connect(clientUrl, { timeoutMs: deadlineMs });
  await using newProgram = await connect(clientUrl, { timeoutMs: deadlineMs });
  const space = newProgram.space('acme');
  const [oldRows, rows] = [oldProgram.space('acme').table(before), space.table(after)];
  await oldRows.set(0, anyTicket());
  for (let first = 0; first < ROWS; first += 500)
    await space.setMany(
      Array.from({ length: 500 }, (_, at) => [keyOf('ticket', first + at), JSON.stringify(anyTicket())]),
    );

  const overHttp = async (id: number): Promise<void> => {
    const { status } = await fetch(`${url}/v1/kv/${encodeURIComponent(keyOf('ticket', id))}?space=desk:acme`, {
      method: 'PUT',
      headers,
      body: JSON.stringify(anyTicket()),
    });
    if (status !== 204 && status < 500) throw new Error(`HTTP has answered ${status}`);
  };
  const writers = [
    (id: number) => oldRows.set(id, anyTicket()),
    (id: number) => oldRows.delete(id),
    (id: number) => rows.set(id, anyTicket()),
    overHttp,
  ];
  const writes = writers.map(() => 0);
  let isOver = false;
  const load = Promise.all(
    writers.map(async (write, at) => {
      for (; !isOver; writes[at]++)
        await write(random.below(ROWS + 1000)).catch((error) => {
          if (!(error instanceof MemDbError && error.outcome === 'unknown')) throw error;
        });
    }),
  );
  const moreWrites = (goal = writes.map((count) => count + 20)): Promise<void> =>
    within(
      deadlineMs,
      () => writes.every((count, at) => count >= goal[at]),
      () => 'more writes',
    );
  const beganMs = performance.now();
  try {
    let isBuilt = false;
    const built = rows
      .by('byOwner', 0)
      .count({ timeoutMs: 10 * deadlineMs })
      .finally(() => (isBuilt = true));
    await moreWrites();
    const { owners } = await newProgram.explain('acme');
    const proposer = newProgram.topology?.nodes.find(({ number }) => number === owners[0].node);
    const victim = cluster.node(cluster.addresses.indexOf(proposer?.address as string));
    await victim.kill();
    t.false(isBuilt, 'the node dies during the build');
    t.true((await built) > (0.9 * ROWS) / OWNERS, 'no answer is from half an index');
    t.log(
      `${ROWS} rows were indexed in ${Math.round(performance.now() - beganMs)} ms, beside ${writes.join(' + ')} writes`,
    );
    await victim.start();
    await moreWrites();
  } finally {
    isOver = true;
    await load;
  }

  const scanned = await Array.fromAsync(rows.range());
  const idsOf = (some: readonly { id: unknown }[]): string => some.map(({ id }) => id).join();
  for (let owner = 0; owner < OWNERS; owner++) {
    const own = scanned
      .filter(({ value }) => value.owner === owner)
      .sort((one, other) => one.value.rank - other.value.rank);
    t.true(idsOf(await Array.fromAsync(rows.by('byOwner', owner).range())) === idsOf(own), `owner ${owner}`);
    t.is(await rows.by('byOwner', owner).count(), own.length);
  }
  for (const status of STATUSES) {
    const found = await Array.fromAsync(oldRows.by('byStatus', status).range());
    t.true(idsOf(found) === idsOf(scanned.filter(({ value }) => value.status === status)), status);
  }
});
