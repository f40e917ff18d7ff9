import test from 'ava';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

test('a database that is only read stays readable when its holder dies and another disk hangs', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  const readForSeconds = async (seconds: number) => {
    for (let left = 4 * seconds; left > 0; left--) {
      t.deepEqual(await stage.call('n2', ['GET', 'key']), ['$1\r\nv\r\n']);
      await world.play(world.nowMs + 250);
    }
  };
  await stage.call('n1', ['SELECT', '16'], ['SET', 'key', 'v']);
  await stage.call('n2', ['SELECT', '16']);
  await readForSeconds(2);
  Object.assign(world.disk('n3').behaviour, { syncMsMin: 600_000, syncMsMax: 600_000 });
  await stage.call('n1', ['SELECT', '0'], ['SET', 'shows the hung disk', 'v']);
  await readForSeconds(4);
  cluster.crash('n1');
  await readForSeconds(5);
});
