import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import type { Words } from '../redis/support/raw-redis.js';

const [SHORT, LONG] = [1024, 8 * 1024 * 1024];
const WRITES = 60;
/** A key gets its checkpoint after a second without a write. */
const REST_MS = 2500;

/** Each gives the write with this number to a string of about `bytes`. They lie far apart. */
const WRITES_BY_NAME: Readonly<Record<string, (number: number, bytes: number) => Words>> = {
  SETBIT: (number, bytes) => ['SETBIT', 'k', `${8 * Math.floor((bytes * number) / WRITES)}`, '1'],
  SETRANGE: (number, bytes) => ['SETRANGE', 'k', `${Math.floor(((bytes - 10) * number) / WRITES)}`, 'abcdefghij'],
  APPEND: () => ['APPEND', 'k', 'abc'],
};

test('a small write to 8 MiB in an atomic database logs and sends about as much as to 1 KiB, checkpoints included', async (t) => {
  const stage = new RedisStage({ nodes: 3, partitions: 4, valueBytesMax: LONG, segmentBytes: 4 * LONG });
  const { world } = stage;
  let sent = 0;
  const deliver = world.network.deliver.bind(world.network);
  world.network.deliver = (target, bytes, start, end) => {
    sent += end - start;
    deliver(target, bytes, start, end);
  };
  const logged = (): number => stage.cluster.ports('n1').telemetry.metric('log_written_bytes_total') ?? 0;
  const rest = (): Promise<void> => world.play(world.nowMs + REST_MS);
  const costOf = async (write: (number: number) => Words): Promise<readonly [logged: number, sent: number]> => {
    const before = [logged(), sent];
    for (let number = 0; number < WRITES; number++) {
      t.regex(`${await stage.call('n1', write(number))}`, /^:/);
      if (number % 20 === 19) await rest();
    }
    return [logged() - before[0], sent - before[1]];
  };
  const costs = [];
  for (const [database, bytes] of [SHORT - 3 * WRITES, LONG - 3 * WRITES].entries()) {
    await stage.call('n1', ['SELECT', `${16 + database}`], ['SET', 'k', 'x'.repeat(bytes)]);
    await rest();
    for (const write of Object.values(WRITES_BY_NAME)) costs.push(await costOf((number) => write(number, bytes)));
  }

  for (const [at, name] of Object.keys(WRITES_BY_NAME).entries()) {
    const [short, long] = [costs[at], costs[at + 3]];
    t.log(`${name}, bytes logged and sent: ${short.join(', ')} in 1 KiB; ${long.join(', ')} in 8 MiB`);
    t.true(long[0] < 1.5 * short[0] && long[1] < 1.5 * short[1], name);
  }
  stage.cluster.crash('n1');
  t.deepEqual((await stage.call('n2', ['SELECT', '17'], ['STRLEN', 'k'], ['GETRANGE', 'k', '0', '10'])).slice(1), [
    `:${LONG}\r\n`,
    '$11\r\nabcdefghijx\r\n',
  ]);
});
