import type { BackupStage } from '../../backup/backup-stage.js';
import { staged } from '../../client/support/staged.js';
import { createApplication, isRefused, usedAt } from '../../provisioning/staged-applications.js';

const LIMIT = 256 * 1024;
const MESSAGE = 'x'.repeat(20_000);

const pageBytesOf = ({ cluster }: BackupStage, node = 'n1'): number =>
  cluster.node(node).store?.pages.recordBytes as number;

staged('a popped element stays for retries, and then goes without a further write', { nodes: 3 }, async (t, stage) => {
  const { db } = stage;
  stage.cluster.crash('n3');
  const lists = [db.list('kept'), db.list('emptied'), db.atomic(16).list('kept')];
  for (const [at, list] of lists.entries()) {
    await list.pushLast(at === 1 ? [MESSAGE] : [MESSAGE, 'short']);
    await list.popFirst();
  }
  await stage.pause(28_000);
  t.is(Math.floor(pageBytesOf(stage) / MESSAGE.length), 3);
  await stage.pause(5000);
  t.is(Math.floor(pageBytesOf(stage) / MESSAGE.length), 1);
  await stage.pause(30_000);
  t.true(pageBytesOf(stage) < 1000);
  const { lastLsn } = stage.cluster.node('n1').store ?? {};
  await stage.pause(70_000);
  t.is(stage.cluster.node('n1').store?.lastLsn, lastLsn);
  t.deepEqual(await Promise.all(lists.map((list) => list.popFirst())), ['short', undefined, 'short']);
});

staged('a key that never rests drops an old reply too', {}, async (t, stage) => {
  const list = stage.db.list('busy');
  await list.pushLast([MESSAGE, 'short']);
  await stage.adminClient().list('busy').popFirst();
  for (let second = 0; second < 65; second++) await Promise.all([list.pushLast(['short']), stage.pause(1000)]);
  t.true(pageBytesOf(stage) < MESSAGE.length);
});

staged('popped elements count against the limit, and soon give way to new ones', { nodes: 3 }, async (t, stage) => {
  const db = await createApplication(stage, 'shop', { memory: LIMIT });
  let [mostBytes, waitedMs] = [0, 0];
  for (let user = 0; user < 50; user++) {
    const inbox = db.list(`inbox:${user}`);
    for (; await isRefused(inbox.pushLast([MESSAGE, 'short'])); waitedMs += 100) await stage.pause(100);
    t.is(await inbox.popFirst(), MESSAGE);
    mostBytes = Math.max(mostBytes, pageBytesOf(stage));
  }
  t.true(mostBytes < LIMIT + 2 * MESSAGE.length && waitedMs < 12_000, `${mostBytes} bytes, ${waitedMs} ms`);
  await stage.pause(35_000);
  t.true(usedAt(stage, 'n1', 'shop') < 50 * 200);
});

staged('a full application pops all that it has', {}, async (t, stage) => {
  const db = await createApplication(stage, 'shop', { memory: LIMIT });
  const lists = Array.from({ length: 30 }, (_, at) => (at % 2 === 0 ? db : db.atomic(at % 16)).list(`inbox:${at}`));
  let pushed = 0;
  while (!(await isRefused(lists[pushed].pushLast([MESSAGE, 'short'])))) pushed++;
  t.true(pushed > 10);
  for (const list of lists.slice(0, pushed)) t.is(await list.popFirst(), MESSAGE);
});

for (const nodes of [1, 3])
  staged(
    `on ${nodes} nodes the journal of a lost proposer goes without a further write`,
    { nodes },
    async (t, stage) => {
      const { cluster } = stage;
      const hash = (await createApplication(stage, 'shop', { memory: LIMIT })).hash('busy');
      for (let at = 0; at < 100; at++) await hash.set(`field${at}`, 'x'.repeat(100));
      await stage.pause(2000);
      for (let at = 0; at < 10; at++) await hash.set('draft', `${at}${MESSAGE}`);
      await hash.set('draft', 'short');
      const hasJournal = (name: string) => cluster.ports(name).telemetry.metric('journal_replay_steps') !== 0;
      const proposer = cluster.names.find(hasJournal) as string;
      cluster.crash(proposer);
      if (nodes === 1) cluster.start([proposer]);
      const survivor = cluster.names.find((name) => name !== proposer) ?? proposer;
      await stage.pause(5000);
      t.true(pageBytesOf(stage, survivor) > 10 * MESSAGE.length);
      await stage.pause(30_000);
      t.true(pageBytesOf(stage, survivor) < MESSAGE.length, `${pageBytesOf(stage, survivor)}`);
      t.is(await hash.get('draft'), 'short');
    },
  );
