import type { Client } from '@memdb/client';
import type { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { createApplication, usedAt } from '../provisioning/staged-applications.js';
import { addPlainly } from './plain-add.js';

const VISITORS = 20;
const HOUR_MS = 3_600_000;

const entriesAt = ({ cluster }: BackupStage, name: string): number => cluster.node(name).store?.stats().entries ?? 0;

async function until(stage: BackupStage, isDone: () => boolean): Promise<void> {
  for (let seconds = 0; seconds < 90 && !isDone(); seconds++) await stage.pause(1000);
}

/** Each visitor comes once a second. Node 3 dies after the first time. */
async function visitWhileNodeDies(stage: BackupStage, visit: (db: Client, name: string) => Promise<unknown>) {
  const db = await createApplication(stage, 'shop', { memory: 2 ** 20 });
  for (let second = 0; second < 6; second++) {
    await Promise.all(Array.from({ length: VISITORS }, (_, at) => visit(db, `visits:${at}`)));
    await stage.pause(1000);
    if (second !== 0) continue;
    stage.cluster.crash('n3', { powerLoss: false });
    await stage.pause(3000);
  }
  return db;
}

const countVisit = (db: Client, name: string) => addPlainly(db.counter(name, { ttlMs: 12_000 }), 1n);

staged('while a node is dead an expired counter becomes one record, and stays gone', { nodes: 3 }, async (t, stage) => {
  const { cluster } = stage;
  const db = await visitWhileNodeDies(stage, countVisit);
  await addPlainly(db.counter('visits:0'), 7n);
  t.true(entriesAt(stage, 'n1') > 5 * VISITORS);
  const expected = [VISITORS + 1, VISITORS + 1];
  const entries = () => ['n1', 'n2'].map((name) => entriesAt(stage, name));
  await until(stage, () => `${entries()}` === `${expected}`);
  t.deepEqual(entries(), expected);
  t.true(usedAt(stage, 'n1', 'shop') < 100 * (VISITORS + 1));

  // A visitor who returns leaves no more.
  t.is(await countVisit(db, 'visits:1').then(() => db.counter('visits:1').get()), 1n);
  for (const name of ['n1', 'n2']) cluster.crash(name, { powerLoss: true });
  cluster.start(['n1', 'n2']);
  await stage.pause(3000);
  t.deepEqual(entries(), [VISITORS + 2, VISITORS + 2]);
  await until(stage, () => `${entries()}` === `${expected}`);
  t.deepEqual(entries(), expected);

  cluster.start(['n3']);
  await until(stage, () => cluster.names.every((name) => entriesAt(stage, name) === 1));
  t.deepEqual(
    cluster.names.map((name) => entriesAt(stage, name)),
    [1, 1, 1],
  );
  t.deepEqual([await db.counter('visits:0').get(), await Array.fromAsync(db.counters())], [7n, ['visits:0']]);
});

staged('while a node is dead an expired limiter shrinks, and then works again', { nodes: 3 }, async (t, stage) => {
  const tryAdd = (db: Client, name: string) => db.counter(name, { ttlMs: 12_000 }).tryAdd(1n, { max: 9n });
  const db = await visitWhileNodeDies(stage, tryAdd);
  const bytesOfEach = () => usedAt(stage, 'n1', 'shop') / VISITORS;
  t.true(bytesOfEach() > 200, `${bytesOfEach()}`);
  await until(stage, () => bytesOfEach() < 150);
  t.true(bytesOfEach() < 150, `${bytesOfEach()}`);
  t.like(await tryAdd(db, 'visits:0'), { added: true, remaining: 8n });
});

staged('a counter that wrong clocks have sealed counts again when they are right', { nodes: 3 }, async (t, stage) => {
  const { cluster, world } = stage;
  const expiresAt = new Date(stage.ports.clock.wallMs() + HOUR_MS / 2);
  const db = await visitWhileNodeDies(stage, async (db, name) => {
    await countVisit(db, name);
    await addPlainly(db.counter(name, { expiresAt }), 1n);
  });
  for (const name of ['n1', 'n2']) world.jumpWallClock(name, HOUR_MS);
  await until(stage, () => entriesAt(stage, 'n1') === VISITORS && entriesAt(stage, 'n2') === VISITORS);
  for (const name of ['n1', 'n2']) world.jumpWallClock(name, -HOUR_MS);
  await stage.pause(15_000);
  cluster.start(['n3']);
  for (let at = 0; at < VISITORS; at++) {
    const counter = db.counter(`visits:${at}`, { expiresAt });
    await addPlainly(counter, 100n);
    t.is(await counter.get({ consistency: 'all', timeoutMs: 10_000 }), 100n);
  }
});
