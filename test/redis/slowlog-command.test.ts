import test from 'ava';
import { keyInDatabase } from '../../src/inspection/named-key.js';
import { SlowLog } from '../../src/inspection/slow-log.js';
import { Rights } from '../../src/model/rights.js';
import type { ClientKey } from '../../src/redis/endpoint/password.js';
import { runSlowLogCommand } from '../../src/redis/endpoint/slowlog-command.js';

const secret = new Uint8Array(32);
const ALL: ClientKey = { id: 'all', secret };
const SHOP: ClientKey = { id: 'shop', secret, rights: Rights.of('shop', { read: ['shop:'], databases: [0, 16] }) };

function slowLog(): (asker: ClientKey, line: string) => unknown {
  const log = new SlowLog();
  const requests = [
    ['all', 0, 'shop:1'],
    ['all', 0, 'bank:1'],
    ['all', 1, 'shop:2'],
    ['all', 16, 'shop:3'],
    ['all', 0, ''],
    ['shop', 0, ''],
  ] as const;
  for (const [clientKey, database, name] of requests) {
    const sender = { clientKey, protocol: 'redis', address: 'h:1', clientName: 'web' } as const;
    const key = keyInDatabase(database, Buffer.from(name));
    log.add(150.5, 0, () => ({ ...sender, key, atMs: 7999, operation: 'get', stages: 'node 2 150' }));
  }
  return (asker, line) =>
    runSlowLogCommand(
      log,
      asker,
      line.split(' ').map((word) => Buffer.from(word)),
    );
}

test('SLOWLOG GET has the six fields of Redis, and shows only what the asking key may read', (t) => {
  const ask = slowLog();
  const entries = ask(SHOP, 'GET -1') as unknown[][];
  t.deepEqual(
    entries.map(([id]) => id),
    [5, 3, 0],
  );
  const words = ['GET', Buffer.from('shop:3'), '(db 16; client key all; stages: node 2 150)'];
  t.deepEqual(entries[1], [3, 7, 150_500, words, 'h:1', 'web']);
  t.deepEqual([ask(SHOP, 'LEN'), ask(ALL, 'LEN'), (ask(ALL, 'GET 2') as unknown[]).length], [3, 6, 2]);
  t.throws(() => ask(ALL, 'GET -2'), { message: 'ERR count should be greater than or equal to -1' });
});

test('SLOWLOG RESET empties the log for the asking key alone', (t) => {
  const ask = slowLog();
  ask(SHOP, 'RESET');
  t.deepEqual([ask(SHOP, 'LEN'), ask(ALL, 'LEN')], [0, 6]);
});
