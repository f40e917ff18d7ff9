import test from 'ava';
import { RealNode } from '../../../harness/support/real-node.js';
import { connectionAt } from '../../support/connection.js';

test('a scan returns a small collection whole only if its entries are short', async (t) => {
  const node = await RealNode.start({});
  t.teardown(() => node.stop());
  const client = await connectionAt(t, node);
  for (const [length, isWhole] of [
    [64, true],
    [65, false],
  ] as const)
    for (const [add, scan] of [
      ['HSET', 'HSCAN'],
      ['SADD', 'SSCAN'],
      ['ZADD', 'ZSCAN'],
    ]) {
      const pairs = Array.from({ length: 50 }, (_, at) => [`${at}`, `${at}`.padEnd(length, 'x')]).flat();
      const [cursor] = (await client.ask('DEL k', [add, 'k', ...pairs], `${scan} k 0 COUNT 10`)) as string[];
      t.is(cursor === '0', isWhole, `${scan} ${length}`);
    }
});
