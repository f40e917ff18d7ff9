import test from 'ava';
import { clientOn, cutOff, pass, withClient } from '../client/support/client-stage.js';

const PATIENT = { timeoutMs: 20_000 };

for (const then of [undefined, 'delete', { set: 'next' }] as const)
  test(`a change (${JSON.stringify(then)}) whose answer was lost returns its value after another client's write`, (t) =>
    withClient(
      {},
      async (db, cluster) => {
        const [other, value] = [await clientOn(cluster, 'other'), 'v'.repeat(1000)];
        await db.set('key', value);
        cutOff(cluster, 'client', true);
        const change = db.change('key', then ? { then } : { if: 'present', expiry: { ttlMs: 60_000 } });
        await pass(cluster, 20);
        await other.set('key', 'other');
        for (const name of cluster.names) cluster.world.reset('client', name);
        cluster.world.heal();
        t.is((await change).before, value);
        await other.close();
      },
      PATIENT,
    ));
