import test from 'ava';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { SIM_REDIS_PORT } from '../harness/simulator/world/sim-redis.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { encoded } from './support/raw-redis.js';

const OK = '+OK\r\n';

test('half-sent commands and blocked clients lock nobody out', async (t) => {
  const stage = new RedisStage({ nodes: 1 });
  const { transport } = stage.world.createPorts('stalled');
  const half = Buffer.from(
    encoded(['AUTH', redisPassword(TEST_KEYS.client.secret)]) +
      encoded(['SET', 'k', 'v'.repeat(250_000)]).slice(0, 50_000),
  );
  for (let count = 0; count < 150; count++) {
    transport
      .connect({ host: 'n1', port: SIM_REDIS_PORT }, { onData: () => {}, onClose: () => {} })
      .write(half, 0, half.length);
    stage.send(stage.connect('n1'), [['BLPOP', ...Array.from({ length: 80 }, () => 'jobs'), '0']]);
  }
  t.deepEqual(await stage.call('n1', ['SET', 'k', 'v'.repeat(250_000)]), [OK]);
  t.regex(`${await stage.call('n1', ['INFO'])}`, /total_blocking_keys:1\r/);
});

for (const loss of ['pause', 'crash', 'hang'] as const)
  test(`when the majority is gone, queued commands fail as soon as those that have begun: ${loss}`, async (t) => {
    const stage = new RedisStage({ nodes: 3 });
    const { world } = stage;
    for (const name of ['n2', 'n3'])
      if (loss === 'hang') world.disk(name).behaviour.isHung = true;
      else world[loss](name);
    const lostMs = world.nowMs;
    const pipeline = Array.from({ length: 20 }, (_, at) => ['SET', `k${at}`, 'v'.repeat(30_000)]);
    const all = Array.from({ length: 16 }, (_, at) =>
      stage.send(stage.connect('n1'), [['SELECT', `${16 * (at % 2)}`], ...pipeline]),
    );
    await stage.until(() => all.every(({ length }) => length > pipeline.length));
    t.true(all.every((replies) => replies.slice(1).every((reply) => /^-(INDOUBT|NOREPLICAS)/.test(`${reply}`))));
    t.true(world.nowMs - lostMs < 3500, `${world.nowMs - lostMs} ms`);
  });
