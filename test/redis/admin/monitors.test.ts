import test from 'ava';
import { KeyRing } from '../../../src/config/key-ring.js';
import { Rights } from '../../../src/model/rights.js';
import { redisPassword } from '../../../src/redis/endpoint/password.js';
import { RealNode } from '../../harness/support/real-node.js';
import { TEST_KEYS } from '../../harness/support/test-keys.js';
import { type Connection, connectionAt } from '../support/connection.js';
import { PASSWORD } from '../support/node-client.js';

const rights = new Rights('shop', { read: ['shop:'], databases: [0] });
const SHOP = { id: 'shop', role: 'client', secret: new Uint8Array(32).fill(9), rights } as const;

async function linesOf(monitor: Connection, count: number): Promise<string[]> {
  return (await monitor.receive(count)).map((line) => `${line}`.replace(/^\+\d+\.\d{6} \[(\d+) [\d.:]+\]/, '$1'));
}

test('MONITOR shows commands without passwords, and to a restricted key only what it may read', async (t) => {
  const keys = new KeyRing([{ ...TEST_KEYS.client, role: 'client' }, { ...TEST_KEYS.node, role: 'node' }, SHOP]);
  const node = await RealNode.start({}, undefined, { keys });
  t.teardown(() => node.stop());
  const [all, shop, client] = await Promise.all([0, 1, 2].map(() => connectionAt(t, node)));
  t.is(await shop.ask(`AUTH ${redisPassword(SHOP.secret)}`, 'MONITOR'), '+OK');
  t.is(await all.ask('MONITOR'), '+OK');
  const shown = Promise.all([linesOf(all, 12), linesOf(shop, 3)]);
  await client.ask(
    ['SET', 'shop:a', 'x "\n\xff'],
    ...['AUTH', 'HELLO 2 AUTH app', 'AUHT', 'CONFIG SET requirepass'].map((start) => `${start} ${PASSWORD}`),
    ...['MGET shop:a other', 'EVAL return 1 shop:a', `MSET shop:a ${'x'.repeat(70_000)} other 1`],
    ...['SELECT 16', 'GET shop:a', 'SELECT 0', 'PUBLISH other m', 'PUBLISH shop:news m', 'DEL shop:a'],
  );
  const [ofAll, ofShop] = await shown;
  t.deepEqual(ofShop, ['0 "SET" "shop:a" "x \\"\\n\\xff"', '0 "PUBLISH" "shop:news" "m"', '0 "DEL" "shop:a"']);
  t.deepEqual(ofAll.slice(1, 8), [
    '0 "AUTH" "(redacted)"',
    '0 "HELLO" "2" "AUTH" "(redacted)" "(redacted)"',
    '0 "MGET" "shop:a" "other"',
    '0 "EVAL" "return" "1" "shop:a"',
    '0 "MSET" "shop:a" "(3 more)"',
    '16 "SELECT" "16"',
    '16 "GET" "shop:a"',
  ]);
  t.deepEqual(await all.pipeline('RESET', `AUTH ${PASSWORD}`, 'PING'), ['+RESET', '+OK', '+PONG']);
  t.is(`${await client.ask('CLIENT LIST')}`.match(/flags=O/g)?.length, 1);
});

test('MONITOR shows the commands of a transaction only if they run', async (t) => {
  const node = await RealNode.start({});
  t.teardown(() => node.stop());
  const [monitor, client] = await Promise.all([0, 1].map(() => connectionAt(t, node)));
  await monitor.ask('MONITOR');
  const sent =
    'MULTI,DEL a,DISCARD,WATCH a,INCR a,MULTI,DEL a,EXEC,MULTI,DEL a,NONE,EXEC,MULTI,DECR a,EXEC,GET a'.split(',');
  const ran = sent.filter((line) => line !== 'DEL a' && line !== 'NONE');
  for (const database of [0, 16]) {
    const shown = linesOf(monitor, 1 + ran.length);
    await client.ask(`SELECT ${database}`, ...sent);
    t.deepEqual(
      (await shown).slice(1).map((line) => line.replaceAll(/^\d+ |"/g, '')),
      ran,
    );
  }
});
