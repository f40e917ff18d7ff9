import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { isDeepStrictEqual } from 'node:util';
import { connect, MemDbError } from '@memdb/client';
import test from 'ava';
import { inTurns } from '../../../bench/generators/callers.js';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';
import { repository, startServer } from '../e2e/memdb-process.js';
import { clusterWithApplication } from './application-cluster.js';
import { deadlineMs, hold, within } from './events.js';

const random = new SimRandom(1);
const [TENANTS, ACCOUNTS, TOTAL] = [1000, 30, 1000];
/** Only the operator changes these. */
const ERASED = ['tenant:0', 'tenant:1', 'tenant:2'];

test('SQLite equals the cluster and never has half a transaction, while nodes and the follower are killed, and tenants dropped and restored', async (t) => {
  t.timeout(20 * deadlineMs);
  const { cluster, clientUrl, directory, memdb } = await clusterWithApplication(t, 'bank');
  await using db = await connect(clientUrl, { timeoutMs: deadlineMs });
  await inTurns(TENANTS, (at) => db.space(`tenant:${at}`).set('account 0', `${TOTAL}`), 50);
  const file = join(directory, 'tenants.db');
  const follow = () =>
    startServer(t, [process.execPath, join(repository, 'examples/all-tenants.ts'), file, 'tenant:'], {
      environment: { MEMDB_URL: clientUrl },
    });
  let follower = follow();
  using sqlite = new DatabaseSync(file, { timeout: deadlineMs });
  const rowsOf = (query: string) => sqlite.prepare(query).all().map(Object.values);
  await within(
    deadlineMs,
    () => rowsOf("SELECT 1 FROM sqlite_schema WHERE name = 'watches'").length > 0,
    () => follower.tail(),
  );

  /** Splits an account, or empties it into another. */
  const move = (space: string): Promise<void> =>
    db.space(space).transaction(async (tx) => {
      const accounts = await Array.fromAsync(tx.range());
      const { key, value } = accounts[random.below(accounts.length)];
      const kept = random.below(4) === 0 ? 0 : Math.floor(Number(value) / 2);
      if (kept === 0) tx.delete(key);
      else tx.set(key, `${kept}`);
      tx.add(`account ${random.below(ACCOUNTS)}`, Number(value) - kept);
    });
  let [moves, looks, isOver] = [0, 0, false];
  const write = async (): Promise<void> => {
    for (; !isOver; moves++)
      await move(`tenant:${ERASED.length + random.below(TENANTS - ERASED.length)}`).catch((error) => {
        if (!(error instanceof MemDbError && error.outcome === 'unknown')) throw error;
      });
  };
  const torn: unknown[] = [];
  const look = async (): Promise<void> => {
    for (; !isOver; looks++, await hold(50))
      torn.push(...rowsOf(`SELECT space, sum(value) AS total FROM keys GROUP BY space HAVING total != ${TOTAL}`));
  };
  const load = Promise.all([look(), ...Array.from({ length: 4 }, write)]);
  const moreMoves = (goal = moves + TENANTS / 2): Promise<void> =>
    within(
      deadlineMs,
      () => moves >= goal,
      () => 'more moves',
    );
  try {
    for (const [at, node] of cluster.nodes.entries()) {
      const name = ERASED[at];
      await move(name);
      await memdb('backup', '--to', 'backups');
      await move(name);
      await moreMoves();
      await node.kill();
      await moreMoves();
      t.true(follower.running, follower.tail());
      await follower.kill();
      await db.space(name).drop();
      await node.start();
      if (at === 1) await memdb('restore', '--from', 'backups', '--app', 'bank', '--space', name);
      follower = follow();
      await moreMoves();
      if (at === 2) await memdb('restore', '--from', 'backups', '--app', 'bank', '--space', name);
    }
  } finally {
    isOver = true;
    await load;
  }

  const expected: unknown[] = [];
  for await (const space of db.spaces())
    for await (const { key, value } of db.space(space).range()) expected.push([space, key, value]);
  const isEqual = (): boolean => isDeepStrictEqual(rowsOf('SELECT * FROM keys ORDER BY space, key'), expected);
  await within(deadlineMs, isEqual, () => `SQLite to equal the cluster\n${follower.tail()}`);
  t.log(`${moves} transactions, ${expected.length} keys, ${looks} looks at the copy`);
  t.deepEqual([torn, rowsOf('SELECT count(DISTINCT space) FROM keys')], [[], [[TENANTS - 1]]]);
});
