import { parseUrl } from '@memdb/protocol';
import test from 'ava';
import { keyIdOfApplication, ownerOfApplicationKey, rotatedSalt } from '../../src/model/key-owner.js';
import type { WithUrls } from '../../src/provisioning/applications.js';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import type { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { operatorOf } from '../provisioning/staged-applications.js';
import { fromResp } from '../redis/support/entry-points.js';

const SMALL = { memory: '1MiB', databases: 1 };

async function connect({ ports }: BackupStage, host: string, { clientUrl }: WithUrls) {
  const connection = new RedisConnection(ports, host, [['AUTH', redisPassword(parseUrl(clientUrl).secret)]]);
  await connection.settled;
  return (line: string) =>
    new Promise<unknown>((resolve) =>
      connection.send([line.split(' ')], (_, reply) => resolve(reply && fromResp(reply))),
    );
}

test('each rotation gives another id of the same owner', (t) => {
  const salts = ['0123abfe-0000-4000-8000-000000000000'];
  for (const digit of '123')
    salts.push(rotatedSalt(salts[salts.length - 1], `ffffffff-0000-4000-8000-00000000000${digit}`));
  const ids = salts.map((salt) => keyIdOfApplication('shop', salt));
  t.deepEqual(ids, ['shop.0123abfe', 'shop.0123abff', 'shop.0123ab00', 'shop.0123ab01']);
  t.is(new Set(ids.map(ownerOfApplicationKey)).size, 1);
  t.is(salts[3], '0123ab01-0000-4000-8000-000000000003');
});

staged('the connections of both secrets of an application are its own', { nodes: 3, redis: true }, async (t, stage) => {
  const operator = operatorOf(stage);
  const [first, other] = [await operator.create('shop', SMALL), await operator.create('blog', SMALL)];
  const second = await operator.rotate('shop');
  const [old, stranger] = [await connect(stage, 'n1', first), await connect(stage, 'n1', other)];
  const id = await old('CLIENT ID');
  t.regex(`${await stranger(`CLIENT TRACKING ON REDIRECT ${id}`)}`, /does not exist/);
  for (const host of ['n1', 'n2']) {
    const redis = await connect(stage, host, second);
    t.is(await redis(`CLIENT TRACKING ON REDIRECT ${id}`), '+OK');
    const popped = old('BLPOP empty 0');
    await stage.pause(1000);
    t.deepEqual([await stranger(`CLIENT UNBLOCK ${id}`), await redis(`CLIENT UNBLOCK ${id}`)], [0, 1]);
    t.is(await popped, null);
  }
  const redis = await connect(stage, 'n3', second);
  t.deepEqual([await stranger(`CLIENT KILL ID ${id}`), await redis(`CLIENT KILL ID ${id}`)], [0, 1]);
});

staged(
  'SLOWLOG and INFO of an application outlast a rotation, and its successor begins with none',
  { nodes: 3, redis: true },
  async (t, stage) => {
    const { world } = stage;
    const operator = operatorOf(stage);
    const history = async (access: WithUrls): Promise<unknown[]> => {
      const all = await Promise.all(['n1', 'n2', 'n3'].map((host) => connect(stage, host, access)));
      const infos = await Promise.all(all.map((redis) => redis('INFO all')));
      const slow = `${await all[0]('SLOWLOG GET -1')}`;
      const traces = [/cmdstat_set:/, /errorstat_WRONGTYPE/, /expired_keys:[1-9]/, /total_net_input_bytes:\d{5}/];
      return [slow.includes('secret'), ...traces.map((trace) => trace.test(`${infos}`))];
    };
    const redis = await connect(stage, 'n1', await operator.create('shop', SMALL));
    await redis(`SET brief ${'x'.repeat(20_000)} PX 5000`);
    await redis('LPUSH brief a');
    for (const name of ['n2', 'n3']) world.pause(name);
    world.at(world.nowMs + 300, () => ['n2', 'n3'].map((name) => world.resume(name)));
    await redis('SET secret 1');
    await stage.pause(10_000);
    const second = await operator.rotate('shop');
    await operator.finishRotation('shop');
    t.deepEqual(await history(second), Array(5).fill(true));
    await operator.remove('shop');
    while (stage.cluster.node('n1').topology?.applications?.all.length !== 0) await stage.pause(1000);
    t.deepEqual(await history(await operator.create('shop', SMALL)), Array(5).fill(false));
  },
);
