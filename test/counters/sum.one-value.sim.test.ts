import type { Client } from '@memdb/client';
import type { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { addPlainly } from './plain-add.js';

const THREE = { nodes: 3 };
const FIVE = { max: 5n };
const NAMES = [...'abcdefghijkl'];

const roundsOf = ({ cluster }: BackupStage): number =>
  cluster.names.reduce((sum, name) => sum + cluster.ports(name).telemetry.counter('serial_rounds_total', '').value, 0);

/** Runs `work` while `absent` is cut off. Then another node dies, and with it the stream of what it has coordinated. */
async function missedBy(stage: BackupStage, absent: string, work: (db: Client) => Promise<unknown>): Promise<void> {
  const { cluster, world } = stage;
  const others = cluster.names.filter((name) => name !== absent);
  for (const name of cluster.names) cluster.node(name).replication?.antiEntropy.stop();
  for (const name of [...others, 'operator']) world.cut(name, absent);
  await stage.pause(8000);
  await work(stage.db);
  cluster.crash(others[0]);
  world.heal();
  await stage.pause(8000);
}

staged('the result of an add and a maximum go by the value that get returns', THREE, async (t, { db }) => {
  const counter = db.counter('c');
  await addPlainly(counter, 3n, 'all');
  t.deepEqual([await counter.add(1n), await counter.get()], [4n, 4n]);
  t.deepEqual(await counter.tryAdd(2n, FIVE), { added: false, remaining: 1n });
  t.is(await counter.subtract(7n), -3n);
  t.like(await counter.tryAdd(8n, FIVE), { added: true, remaining: 0n });
  await addPlainly(db.counter('large'), 2n ** 63n - 1n, 'all');
  await t.throwsAsync(db.counter('large').add(1n), { code: 'counter-overflow' });
});

staged('a proposer counts the entries that it has missed', THREE, async (t, stage) => {
  await missedBy(stage, 'n1', (db) => Promise.all(NAMES.map((name) => addPlainly(db.counter(name), 7n))));
  for (const name of NAMES) t.is(await stage.db.counter(name).add(1n), 8n);
});

staged('a proposer does not count the entries whose deletion it has missed', THREE, async (t, stage) => {
  const { db, cluster } = stage;
  await addPlainly(db.counter('c'), 5n, 'all');
  t.false((await db.counter('c').tryAdd(1n, FIVE)).added);
  const [proposer] = cluster.names.filter(
    (name) => cluster.ports(name).telemetry.counter('serial_rounds_total', '').value !== 0,
  );
  for (const name of cluster.names) cluster.node(name).replication?.antiEntropy.stop();
  const entries = cluster.node(proposer).store?.entries;
  if (entries === undefined) return t.fail();
  const { merge } = entries;
  entries.merge = () => true;
  await db.counter('c').delete();
  entries.merge = merge;
  t.is(await db.counter('c').add(1n), 1n);
});

staged(
  'an add needs a majority unless it asks for one, and all replicas if it asks for all',
  THREE,
  async (t, stage) => {
    const counter = stage.db.counter('c');
    t.is(await counter.add(1n, { consistency: 'all' }), 1n);
    for (const [node, options] of [
      ['n3', { consistency: 'all' }],
      ['n2', {}],
    ] as const) {
      stage.cluster.crash(node);
      await stage.pause(3000);
      await t.throwsAsync(counter.add(1n, options), { code: 'unavailable' });
    }
    t.is(await counter.add(1n, { consistency: 'one' }), undefined);
    t.is(await counter.get({ consistency: 'one' }), 2n);
  },
);

staged('a read of a counter at rest takes no serial read', THREE, async (t, stage) => {
  const { db } = stage;
  const expiresAt = new Date(stage.ports.clock.wallMs() + 60_000);
  await addPlainly(db.counter('c'), 1n, 'all');
  await db.counter('c').add(2n ** 40n);
  await db.counter('c', { ttlMs: 100 }).add(100n);
  await db.counter('c', { expiresAt }).subtract(4n);
  await stage.pause(500);
  // The first read marks the expiry.
  await db.counter('c').get({ consistency: 'all' });
  const rounds = roundsOf(stage);
  for (const consistency of ['quorum', 'all'] as const)
    t.is(await db.counter('c').get({ consistency }), 2n ** 40n - 3n);
  t.deepEqual(await db.counter('c').parts(), [
    { value: -4n, expiresAt },
    { value: 2n ** 40n + 1n, expiresAt: undefined },
  ]);
  t.is(roundsOf(stage), rounds);
});
