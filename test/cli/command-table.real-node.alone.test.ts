import { connect } from '@memdb/client';
import test from 'ava';
import { commandsFor } from '../../src/cli/command-table.js';
import { runCli } from '../../src/cli/program.js';
import { formatSecret } from '../../src/config/key-ring.js';
import { formatAddress } from '../../src/ports/address.js';
import type { CliIo } from '../../src/terminal/cli-io.js';
import { RealNode, until } from '../harness/support/real-node.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { connectionAt } from '../redis/support/connection.js';
import { nativeClientAt } from '../redis/support/node-client.js';

let node: RealNode;
test.before(async () => {
  node = await RealNode.start();
});
test.after.always(() => node.stop());

/** Runs `memdb` in this process with the admin key. `terminal` replaces parts of its input and output. */
async function memdb(line: string, terminal: Partial<CliIo> = {}) {
  const { id, secret } = TEST_KEYS.admin;
  const printed = { text: '', errors: '' };
  const io = {
    environment: { MEMDB_URL: `memdb://${id}:${formatSecret(secret)}@${formatAddress(node.node.address)}` },
    nowMs: () => Date.now(),
    outputDrained: async () => {},
    writeOutput: (data: string | Uint8Array) => {
      printed.text += Buffer.from(data).toString();
    },
    writeError: (text: string) => {
      printed.errors += text;
    },
    ...terminal,
  } as CliIo;
  const code = await runCli({ arguments: line.split(' '), version: '1', io, commandsFor, connect });
  return { code, ...printed };
}

const answering = (answer: string): Partial<CliIo> => ({ inputIsTerminal: true, readLine: async () => answer });

test.serial('memdb redis edits and shows a collection, and memdb keys --long lists it', async (t) => {
  t.is((await memdb('redis --database 16 RPUSH jobs a b')).text, '2\n');
  t.is((await memdb('redis --database 16 LRANGE jobs 0 -1')).text, 'a\nb\n');
  t.is((await memdb('redis --database 16 --json LINDEX jobs 5')).text, '{"result":null}\n');
  t.like(await memdb('redis --database 16 HLEN jobs'), { code: 1, text: '' });
  t.regex((await memdb('keys --long --database 16')).text, /^list +\d+B +2 {2}- +"jobs"\n$/);
  t.like(JSON.parse((await memdb('keys --long --database 16 --limit 0 --json')).text), { count: 0, complete: false });
  await memdb('delete --database 16 jobs');
  t.is((await memdb('redis --database 16 DBSIZE')).text, '0\n');
});

test.serial('memdb databases lists keys, memory, limit, eviction, proposer and replicas', async (t) => {
  const redis = await connectionAt(t, node);
  await redis.ask('SELECT 3', 'SET plain 1', 'SELECT 40', 'MSET a 1 b 2');
  const settings = { 'database.40.max_memory': '512MiB', 'database.41.eviction': 'allkeys-lru' };
  for (const [name, value] of Object.entries(settings)) {
    node.node.reconfigurer?.submit({ kind: 'set', name, value }, false);
    await until(() => node.node.topology?.settings.some((setting) => setting.name === name) === true);
  }
  const { text } = await memdb('databases');
  t.regex(text, /^database +keys +memory +limit +eviction +proposer +replicas +commands\/s\n/);
  t.regex(text, /^3 +~1 +- +- +noeviction +- +all +-$/m);
  t.regex(text, /^40 +2 +\d+B +512MiB +noeviction +1 +1 +[\d.]+$/m);
  t.regex(text, /^41 +0 +0B +- +allkeys-lru +- +1 +0$/m);
  const { databases } = JSON.parse((await memdb('databases --json')).text);
  t.like(databases.at(-2), { database: 40, isAtomic: true, keys: 2, limitBytes: 2 ** 29, proposer: 1, replicas: [1] });
  await redis.ask('FLUSHALL');
});

test.serial('memdb delete --prefix counts, asks, and deletes nothing without a yes', async (t) => {
  const redis = await connectionAt(t, node);
  await redis.ask('MSET old:1 a old:2 b older c', 'SADD old:set a');
  t.regex((await memdb('delete --prefix old: --dry-run')).text, /^3 keys with the prefix "old:"/);
  t.is((await memdb('delete --prefix old:')).code, 2);
  for (const line of ['delete --prefix= --yes', 'delete older --prefix old: --yes', 'delete older --dry-run', 'delete'])
    t.is((await memdb(line)).code, 2, line);
  const refused = await memdb('delete --prefix old:', answering('n'));
  t.regex(refused.errors, /^Delete 3 keys with the prefix "old:" in database 0\? \[y\/N\]/);
  t.deepEqual([refused.code, await redis.ask('DBSIZE')], [1, 4]);
  t.regex((await memdb('delete --prefix old:', answering('y'))).text, /^deleted 3 keys/);
  t.deepEqual(await redis.ask('KEYS *'), ['older']);
  await redis.ask('MSET t#:acme#:user a t#:acme-eu#:user b');
  for (const prefix of ['t#:acme', 't'])
    t.regex((await memdb(`delete --prefix ${prefix} --yes`)).errors, /ends inside a part/);
  t.is(await redis.ask('DEL t#:acme#:user t#:acme-eu#:user'), 2);
});

test.serial('memdb usage and memdb top name the largest and the hottest key, as text', async (t) => {
  const redis = await connectionAt(t, node);
  const key = 'big:\x1b[2J\n';
  await redis.ask(['SET', key, 'x'.repeat(9000)], ...new Array(50).fill(['GET', key]));
  const usage = (await memdb('usage')).text;
  t.regex(usage, /PREFIX\n8\.8\dKiB +9\d\.\d% +1 +0 +0 +"big:"\n/);
  t.regex(usage, /KEY\n8\.8\dKiB +string +- +0 +"big:\\u001b\[2J\\n"\n/);
  const top = (await memdb('top')).text;
  t.regex(top, /\napp +[\d.]+ .* get [\d.]+/);
  t.regex(top, /KEY\n[\d. ]+"big:\\u001b\[2J\\n"\n/);
  t.is((await memdb('slow')).code, 0);
});

test.serial('on a terminal memdb top redraws until it is stopped', async (t) => {
  let pauses = 0;
  const pause = async (): Promise<void> => {
    if (++pauses < 3) return;
    process.emit('SIGHUP', 'SIGHUP');
    await new Promise(() => {});
  };
  const { code, text } = await memdb('top', { outputIsTerminal: true, pause });
  t.deepEqual([code, text.split('\x1b[H\x1b[J').length - 1], [0, 3]);
});

test.serial('memdb connections lists a client, and memdb disconnect closes its connection', async (t) => {
  const client = await nativeClientAt(t, node);
  await client.get('k');
  const [, address] = /\napp +(\S+) +1 +memdb +- .* get /.exec((await memdb('connections --key app')).text) ?? [];
  t.is((await memdb(`disconnect ${address}`)).code, 0);
  await until(() => node.node.server?.clientSessions.every(({ remote }) => remote !== address) === true);
  t.is((await memdb('disconnect 127.0.0.1:1')).code, 3);
});
