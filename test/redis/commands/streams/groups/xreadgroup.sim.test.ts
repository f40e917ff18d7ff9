import test from 'ava';
import { RedisStage } from '../../../../harness/simulator/world/redis-stage.js';
import { fromResp } from '../../../support/entry-points.js';

async function stageIn(database: number) {
  const sizes = { memoryBytesMax: 2 * 2 ** 20, segmentBytes: 2 ** 18, valueBytesMax: 32_768 };
  const stage = new RedisStage({ nodes: 1, replicationFactor: 1, hasUsualFuel: true, ...sizes });
  const askAt = async (at: string, line: string) => fromResp((await stage.call(at, line.split(' ')))[0] ?? '');
  const ask = (line: string) => askAt('n1', line);
  await ask(`SELECT ${database}`);
  const reader = stage.connect('n1');
  await askAt(reader, `SELECT ${database}`);
  for (const key of 'ab') await ask(`XGROUP CREATE ${key} g $ MKSTREAM`);
  /** Resolves, once the reader sleeps, with a function that awaits its reply. */
  const block = async (line: string) => {
    const replies = stage.send(reader, [line.split(' ')]);
    await stage.world.play(stage.world.nowMs + 200);
    return () => stage.until(() => replies.length !== 0).then(() => fromResp(replies[0] ?? ''));
  };
  return { ask, block };
}

for (const database of [0, 16]) {
  test(`database ${database}: a group reads several streams, and none if one lacks the group`, async (t) => {
    const { ask, block } = await stageIn(database);
    for (const key of 'ab') await ask(`XADD ${key} 1 f v`);
    t.regex(`${await ask('XREADGROUP GROUP g ann NOACK STREAMS a c > >')}`, /^-NOGROUP No such key 'c'/);
    t.is(`${await ask('XREADGROUP GROUP g ann STREAMS a b > >')}`, 'a,1-0,f,v,b,1-0,f,v');
    for (const [write, reply] of [
      ['XADD b 2 f v', /^b,2-0,f,v$/],
      ['FLUSHDB', /^-NOGROUP/],
    ] as const) {
      const woken = await block('XREADGROUP GROUP g ann BLOCK 0 STREAMS a b > >');
      t.regex(`${await ask('INFO clients')}`, /total_blocking_keys:2\s+total_blocking_keys_on_nokey:2/);
      await ask(write);
      t.regex(`${await woken()}`, reply);
    }
  });

  test(`database ${database}: a group drains its stream on a full node`, async (t) => {
    const { ask } = await stageIn(database);
    const add = async (bytes: number): Promise<string> => `${await ask(`XADD a 1-* f ${'v'.repeat(bytes)}`)}`;
    // Compaction makes room for a while.
    for (const bytes of [20_000, 900])
      for (let refusals = 0; refusals < 20;) refusals = (await add(bytes)).startsWith('-') ? refusals + 1 : 0;
    t.regex(await add(900), /^-OOM/);
    t.regex(`${await ask(`XREADGROUP GROUP g ${'n'.repeat(1000)} COUNT 1 STREAMS a >`)}`, /^a,1-0,/);
    t.is(await ask('XACK a g 1-0'), 1);
    t.is(await ask('XDEL a 1-0'), 1);
  });
}
