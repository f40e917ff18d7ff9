import test from 'ava';
import { RedisStage } from '../../../harness/simulator/world/redis-stage.js';
import { fromResp } from '../../support/entry-points.js';

const NO_KEY = '-ERR no such key';

async function ask(stage: RedisStage, node: string, ...lines: string[]): Promise<unknown[]> {
  const replies = await stage.call(node, ...lines.map((line) => line.split(' ')));
  return replies.map((reply) => fromResp(`${reply}`));
}

/** Sends each command to a node of its own. None may wait for a claim to lapse. */
async function atOnce(stage: RedisStage, ...lines: string[]): Promise<unknown[]> {
  for (const at of lines.keys()) await ask(stage, `n${at + 1}`, 'PING');
  const startMs = stage.world.nowMs;
  const replies = lines.map((line, at) => stage.send(`n${at + 1}`, [line.split(' ')]));
  await stage.until(() => replies.every(({ length }) => length === 1));
  if (stage.world.nowMs - startMs > 900) throw new Error(`${lines} took ${stage.world.nowMs - startMs} ms`);
  return replies.map(([reply]) => fromResp(`${reply}`));
}

test('renames of one key, or in a circle, end as if they had run one after the other', async (t) => {
  const stage = new RedisStage({ nodes: 4, hasUsualFuel: true });
  for (const [write, take] of [
    ['SET', 'GETDEL'],
    ['RPUSH', 'LPOP'],
  ]) {
    const fill = (...keys: string[]) => ask(stage, 'n1', ...keys.map((key) => `${write} ${key} ${key}`));
    const drain = (...keys: string[]) => ask(stage, 'n1', ...keys.map((key) => `${take} ${key}`));
    await fill('k', 'a', 'b', 'c');
    const replies = await atOnce(stage, 'RENAME k a', 'RENAME k b', 'RENAME k c');
    t.deepEqual(replies.toSorted(), ['+OK', NO_KEY, NO_KEY]);
    t.deepEqual(await drain('k', 'a', 'b', 'c'), [
      null,
      ...replies.map((one, at) => (one === '+OK' ? 'k' : 'abc'[at])),
    ]);
    await fill('k');
    t.deepEqual((await atOnce(stage, 'RENAMENX k a', 'RENAMENX k a')).sort(), [NO_KEY, 1]);
    const [, taken] = await atOnce(stage, 'RENAME a b', `${take} a`);
    t.deepEqual([taken, ...(await drain('a', 'b'))].filter(Boolean), ['k']);
    await fill('a', 'b');
    t.deepEqual(await atOnce(stage, 'RENAME a b', 'RENAME b a'), ['+OK', '+OK']);
    t.regex(`${await drain('a', 'b')}`, /^(a,|,b)$/);
    await fill(write);
    t.deepEqual((await atOnce(stage, `MOVE ${write} 1`, `MOVE ${write} 2`)).sort(), [0, 1]);
  }
});

test('a RENAME takes a key that is written without a pause, and the writes keep their order', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  const pushed = ['first'];
  await ask(stage, 'n2', 'RPUSH busy first');
  const renamed = stage.send('n1', [['RENAME', 'busy', 'taken']]);
  while (renamed.length === 0 && pushed.length < 200) {
    stage.send('n2', [['RPUSH', 'busy', `${pushed.push(`${pushed.length + 1}`)}`]]);
    await stage.world.play(stage.world.nowMs + 1);
  }
  t.deepEqual(renamed, ['+OK\r\n']);
  t.deepEqual((await ask(stage, 'n2', 'LRANGE taken 0 -1', 'LRANGE busy 0 -1')).flat(), pushed);
});

test('a node that dies at any moment of a RENAME leaves the value, and no claim for good', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  await ask(stage, 'n1', 'PING');
  const keys = Array.from({ length: 12 }, (_, at) => `k${at}`);
  await ask(stage, 'n2', ...keys.map((key) => `RPUSH ${key} job`));
  for (const key of keys) await ask(stage, `n1 ${key}`, 'PING');
  for (const key of keys) {
    stage.send(`n1 ${key}`, [['RENAME', key, `${key}-first`]]);
    await stage.world.play(stage.world.nowMs + 2);
  }
  stage.cluster.crash('n1', { powerLoss: false });
  await stage.world.play(stage.world.nowMs + 500);
  const startMs = stage.world.nowMs;
  const replies = keys.map((key) => stage.send(`n3 ${key}`, [['RENAME', key, `${key}-second`]]));
  await stage.until(() => replies.every(({ length }) => length === 1));
  t.true(stage.world.nowMs - startMs > 900, 'one had to wait for a claim');
  for (const [at, key] of keys.entries()) {
    const holder = `${key}-${replies[at][0] === '+OK\r\n' ? 'second' : 'first'}`;
    t.deepEqual(await ask(stage, 'n2', `LRANGE ${holder} 0 -1`, `EXISTS ${key}`), [['job'], 0]);
  }
});
