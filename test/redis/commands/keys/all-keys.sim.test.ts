import { staged } from '../../../client/support/staged.js';
import { RedisConnection } from '../../../harness/simulator/actors/redis-connection.js';
import { createApplication } from '../../../provisioning/staged-applications.js';

staged('FLUSHDB and FLUSHALL spare both stores of an application', { redis: true }, async (t, stage) => {
  const shop = await createApplication(stage, 'shop', { memory: 2 ** 20 });
  const stores = [shop, shop.atomic(), stage.db];
  const connection = new RedisConnection(stage.world.createPorts('program'), 'n1');
  while (!connection.isReady) await stage.pause(10);
  for (const flush of ['FLUSHDB', 'FLUSHALL']) {
    for (const store of stores) await store.set('card', '4111');
    t.is(await new Promise((resolve) => connection.send([[flush]], (_, reply) => resolve(reply))), '+OK\r\n');
    t.deepEqual(await Promise.all(stores.map((store) => store.get('card'))), ['4111', '4111', undefined], flush);
  }
});
