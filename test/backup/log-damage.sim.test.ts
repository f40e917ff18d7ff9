import test from 'ava';
import { RestorePart } from '../../src/backup/contents/restore-part.js';
import { manifestName, type RestorePoint } from '../../src/backup/history/restore-point.js';
import { ObjectStoreError } from '../../src/ports/object-store.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { BackupStage } from './backup-stage.js';

const DRY = { client: undefined };

/** A restore point with 20 keys in database 0 and in 18, and the first object of each log. */
async function backedUp(nodes: number, before: (stage: BackupStage) => unknown = () => {}) {
  const stage = new BackupStage(1, { nodes, partitions: 16 });
  await stage.settle(stage.db.setMany(Array.from({ length: 20 }, (_, at) => [`k${at}`, `value ${at}.`])));
  await stage.fill(18, 'k', 20);
  await before(stage);
  await stage.world.play(stage.world.nowMs + 200);
  const point = (await stage.backup()).manifest as RestorePoint;
  return { stage, objects: point.nodes.map(({ segments }) => segments[0].parts[0].object) };
}

/** Flips a bit where the object last has this text. */
function flip({ bucket }: BackupStage, object: string, text: string): void {
  const bytes = bucket.objects.get(object) as Uint8Array;
  bytes[Buffer.from(bytes).lastIndexOf(text)] ^= 1;
}

test('a restore leaves out a log with a changed, missing or unreadable object, but stops if the target is away', async (t) => {
  const { stage, objects } = await backedUp(3);
  const failing = (isFailing: (name: string) => boolean) =>
    stage.target((_, name) => isFailing(name) && Promise.reject(new ObjectStoreError('500')));
  const whole = { keys: 40, damagedNodes: [1] };
  t.like(await stage.restore({ ...DRY, target: failing((name) => name === objects[0]) }), whole);
  const withoutManifests = failing((name) => [manifestName(1), 'BACKUP.json'].includes(name));
  t.like(await stage.restore({ ...DRY, target: withoutManifests }), { keys: 40 });
  let isAway = false;
  await t.throwsAsync(stage.restore({ ...DRY, target: failing((name) => (isAway ||= name === objects[0])) }), {
    message: '500',
  });
  flip(stage, objects[0], 'value 7.');
  t.like(await stage.restore(DRY), whole);
  stage.bucket.objects.delete(objects[0]);
  const fresh = new BackupStage(2);
  t.deepEqual((await fresh.restore({ target: stage.target() })).shortfalls, []);
  for (const database of [0, 18]) t.deepEqual(await fresh.contents(database), await stage.contents(database));
  t.regex(fresh.warnings.join(), /is missing,the log of node 1 is left out.*consistency one/);
});

test('the rest of a damaged log does not revive a key whose deletion the other logs no longer have', async (t) => {
  const { stage, objects } = await backedUp(3);
  // Only the first node gets the key and its deletion, so the others look as after a purge and a compaction.
  for (const other of ['n2', 'n3']) stage.world.cut('n1', other);
  const session = new SimSession(stage.cluster);
  session.set('n1', 'gone', 'v', LEVEL.one);
  session.delete('n1', 'gone', LEVEL.one);
  await stage.backup();
  const added = stage.bucket.names('data').filter((name) => !objects.includes(name));
  flip(stage, `${added.find((name) => Buffer.from(stage.bucket.objects.get(name) ?? []).includes('gone'))}`, 'gone');
  for (const allowsLoss of [false, true])
    t.like(await stage.restore({ ...DRY, allowsLoss }), { keys: 40, damagedNodes: { length: 1 } });
});

test('if a quorum may have had no whole log, a restore names the loss, writes nothing, and goes on with the flag', async (t) => {
  const { stage, objects } = await backedUp(3, ({ cluster }) => cluster.crash('n3'));
  flip(stage, objects[0], 'value 7.');
  const [fresh, target] = [new BackupStage(2), stage.target()];
  await t.throwsAsync(fresh.restore({ target }), {
    message: /16 of the 16 partitions.*database 18.*--allow-loss to restore the 40 keys/,
  });
  t.deepEqual([await fresh.contents(0), await fresh.run(18, 'dbsize')], [{}, 0]);
  const { written, shortfalls } = await fresh.restore({ target, allowsLoss: true });
  t.is(written, 40);
  t.regex(shortfalls.join(), /keys may be missing/);
});

test('of an only log, a restore with the flag loses just the damaged records', async (t) => {
  const { stage, objects } = await backedUp(1);
  for (const text of ['MEMDBLOG', 'value 7.']) flip(stage, objects[0], text);
  t.like(await stage.restore({ ...DRY, allowsLoss: true }), { databases: { 0: 19, 18: 20 } });
});

test('one of two logs is enough, and an atomic database needs only the logs of its own replicas', async (t) => {
  const two = await backedUp(2);
  two.stage.bucket.objects.delete(two.objects[1]);
  t.is((await two.stage.restore(DRY)).keys, 40);

  const { stage, objects } = await backedUp(5);
  const others = objects.filter(
    (name) => !Buffer.from(stage.bucket.objects.get(name) ?? []).includes('\xffdb\x12', 'latin1'),
  );
  for (const name of [...others, `${objects.find((one) => !others.includes(one))}`]) stage.bucket.objects.delete(name);
  await t.throwsAsync(stage.restore(DRY), { message: /databases 0 to 15\. Nothing/ });
  t.is((await stage.restore({ ...DRY, part: new RestorePart({ database: 18 }) })).keys, 20);
});

test('a request that a proxy or a limit has stopped is no damage, for a restore or for the next backup', async (t) => {
  const { stage, objects } = await backedUp(1);
  const error = Object.assign(new ObjectStoreError('429'), { isOfAccess: true });
  for (const object of [objects[0], manifestName(1)]) {
    const target = stage.target((request, name) => request === 'read' && name === object && Promise.reject(error));
    await t.throwsAsync(stage.restore({ ...DRY, target }), { is: error });
    await t.throwsAsync(stage.backup({ target, nowMs: () => 2 ** 42 }), { is: error });
  }
  t.deepEqual(stage.warnings, []);
});
