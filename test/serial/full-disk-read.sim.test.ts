import test from 'ava';
import { failureOf, fillDisks, pass, withClient } from '../client/support/client-stage.js';

test('a read that only a write could decide names the full disk', (t) =>
  withClient({ segmentBytes: 128 * 1024, valueBytesMax: 4096, hasOneOrder: true }, async (db, cluster) => {
    await db.hash('hash').set('field', 'v');
    await db.space('space').set('key', 'v');
    await db.cas('key', undefined, 'v');
    await fillDisks(cluster, cluster.names);
    // Only their proposer knows that all replicas have taken these openings.
    cluster.crash('n1');
    await pass(cluster, 3000);
    const reads = [() => db.hash('hash').get('field'), () => db.space('space').get('key'), () => db.get('key')];
    for (const read of reads) t.regex(await failureOf(read()), /^storage-full not-applied.*disk is full/);
    await t.throwsAsync(db.get('key'), { code: 'storage-full' }).then((error) => t.like(error, { isLasting: true }));
    for (const name of cluster.names) cluster.world.disk(name).behaviour.capacityBytes = Number.POSITIVE_INFINITY;
    await pass(cluster, 12_000);
    for (const read of reads) t.is(await read(), 'v');
  }));
