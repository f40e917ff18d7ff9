import test from 'ava';
import { keyInDatabase } from '../../../src/inspection/named-key.js';
import { SlowLog } from '../../../src/inspection/slow-log.js';
import { DatabaseRange } from '../../../src/model/database-range.js';
import { Rights } from '../../../src/model/rights.js';
import { AllEndpoints, type AllEndpointsOptions } from '../../../src/redis/admin/all-endpoints.js';
import { LIST_SLOW_REQUESTS, RESET_SLOW_LOG, runSlowLogCommand } from '../../../src/redis/admin/slowlog-command.js';
import type { ClientKey } from '../../../src/redis/endpoint/password.js';

const secret = new Uint8Array(32);
const ALL: ClientKey = { id: 'all', secret };
const SHOP: ClientKey = { id: 'shop', secret, rights: Rights.of('shop', { read: ['shop:'], databases: [0, 16] }) };

/** Two nodes that have logged the requests by turns. The commands go to the first. */
function slowLog(): (asker: ClientKey, line: string) => Promise<unknown> {
  const logs = [new SlowLog(), new SlowLog()];
  const requests = [
    ['all', 0, 'shop:1'],
    ['all', 0, 'bank:1'],
    ['all', 1, 'shop:2'],
    ['all', 16, 'shop:3'],
    ['all', 0, ''],
    ['shop', 0, ''],
  ] as const;
  for (const [at, [clientKey, database, name]] of requests.entries()) {
    const sender = { clientKey, protocol: 'redis', address: 'h:1', clientName: 'web' } as const;
    const key = keyInDatabase(database, Buffer.from(name));
    logs[at % 2].add(150.5, 0, () => ({ ...sender, key, atMs: 7990 + at, operation: 'get', stages: 'node 2 150' }));
  }
  const peers: AllEndpointsOptions['peers'] = {
    answerer: (question) => question,
    ask: (question, done) => done([peers.answerer(question)]),
  };
  const [endpoints] = logs.map((log, node) => {
    const own = {
      slowLog: log,
      atomicDatabases: () => [],
      scripts: {} as never,
      shardAddress: () => undefined,
      clients: () => [],
      clusterWideId: (id: number) => 10 * node + id,
    };
    const questions = [LIST_SLOW_REQUESTS, RESET_SLOW_LOG];
    return new AllEndpoints({ errors: undefined as never, own, peers, clientKeys: () => [ALL, SHOP], questions });
  });
  return async (key, line) => runSlowLogCommand(endpoints, { id: 1, key, range: DatabaseRange.ALL }, line.split(' '));
}

test('SLOWLOG GET has the six fields of Redis, merges all nodes, and shows only what the asking key may read', async (t) => {
  const ask = slowLog();
  const entries = (await ask(SHOP, 'GET -1')) as unknown[][];
  t.deepEqual(
    entries.map(([id]) => id),
    [12, 11, 0],
  );
  const words = ['GET', 'shop:3', '(db 16; client key all; stages: node 2 150)'];
  t.deepEqual(entries[1], [11, 7, 150_500, words, 'h:1', 'web']);
  t.deepEqual(
    [await ask(SHOP, 'LEN'), await ask(ALL, 'LEN'), ((await ask(ALL, 'GET 2')) as unknown[]).length],
    [3, 6, 2],
  );
  await t.throwsAsync(ask(ALL, 'GET -2'), { message: 'ERR count should be greater than or equal to -1' });
});

test('SLOWLOG RESET empties all logs for the asking key alone', async (t) => {
  const ask = slowLog();
  await ask(SHOP, 'RESET');
  t.deepEqual([await ask(SHOP, 'LEN'), await ask(ALL, 'LEN')], [0, 6]);
});
