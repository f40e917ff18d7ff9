import type { Client } from '@memdb/client';
import { clusterActivity, clusterSlowRequests } from '@memdb/client/tools';
import { byteText, encodeJobsPoll, encodeQueuesRequest, Opcode, parseUrl, textBytes } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { COMMAND_NAMES, commandsFor } from '../../src/cli/command-table.js';
import { OPERATIONS } from '../../src/model/operation-table.js';
import type { Transport } from '../../src/ports/transport.js';
import { Applications, type WithUrls } from '../../src/provisioning/applications.js';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import { BackupStage } from '../backup/backup-stage.js';
import { application, fileWith } from '../cli/sim-application.js';
import { staged } from '../client/support/staged.js';
import { BareClient } from '../harness/simulator/actors/bare-client.js';
import { applicationClient, operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { runCommand } from '../harness/simulator/actors/command-line.js';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { SIM_PORT } from '../harness/simulator/world/sim-cluster.js';
import { written } from '../harness/support/protocol-frames.js';
import { commit, RawSpace, type Words } from '../harness/support/raw-space.js';
import { writeFrame } from '../harness/support/wire.js';
import * as REDIS from '../redis/support/rights-table.js';
import { NO_BYTES, ROWS, storedKey } from '../server/client-operations.js';

/**
 * The application `shop` sends each opcode, Redis command and command of `memdb`, while its neighbour works. No byte that reaches shop's
 * machine may have the neighbour's mark. The manager's routes have their table in `route-access.long.test.ts`.
 */

/** The neighbour's name, and a part of all its keys and values. Also in base64, at each offset. */
const MARK = /foreign|Zm9yZWln|ZvcmVpZ2|mb3JlaWdu/;

/** The commands of `memdb` with what they must show shop, if anything. Those that reach no cluster have null. */
const COMMAND_LINES: Readonly<Record<string, readonly (string | readonly [string, RegExp])[] | null>> = {
  dev: null,
  init: null,
  install: null,
  server: null,
  manager: null,
  keygen: null,
  salvage: null,
  log: null,
  backups: null,
  // It needs the files of a node.
  probe: null,
  'redis-url': null,
  // They run another program, or these same commands.
  lock: null,
  shell: null,
  // It never ends. The opcodes and the library's watches below cover it.
  watch: null,
  app: ['app list', 'app show shop'],
  get: [['get k', /of shop/], 'get k --database 0', 'get k --space tenant'],
  set: ['set new v'],
  delete: ['delete new', 'delete --prefix k --dry-run'],
  cas: ['cas k wrong v'],
  contains: ['contains k'],
  'quorum-get': [['quorum-get k', /of shop/]],
  counter: ['counter get count'],
  keys: [['keys', /shop-key/], 'keys --long', 'keys --sorted', 'keys --database 0'],
  space: [
    ['space list', /tenant/],
    'space size tenant',
    ['space indexes shop-space', /shop-field/],
    'space query shop-space --prefix k --by shop-field',
  ],
  jobs: [
    ['jobs', /shop-queue/],
    ['jobs failed', /of shop/],
    'jobs held',
    'jobs retry --all',
    'jobs resume',
    'jobs delete --failed --yes',
  ],
  redis: ['redis info', 'redis keys *', 'redis dbsize'],
  explain: ['explain k'],
  conflicts: ['conflicts'],
  usage: ['usage'],
  top: ['top --once'],
  slow: ['slow'],
  connections: ['connections'],
  disconnect: ['disconnect other:1'],
  kill: ['kill 1 --yes'],
  nodes: [['nodes', /n1/], 'nodes --json'],
  databases: [['databases', /shop\/0/], 'databases --json'],
  ring: ['ring'],
  status: [['status', /healthy/], 'status --json'],
  leave: ['leave 1 --yes'],
  shrink: ['shrink 2 --yes'],
  remove: ['remove 1 --yes'],
  replace: ['replace 1 --yes'],
  promote: ['promote --yes'],
  weigh: ['weigh 1 2 --yes'],
  move: ['move 1 --zone b --yes'],
  replicate: ['replicate 2 --yes'],
  rebalance: ['rebalance --yes'],
  compact: ['compact'],
  setting: ['setting'],
  change: ['change preview leave 1'],
  export: [['export', /of shop/], 'export --database 0'],
  import: ['import keys.jsonl --dry-run'],
  compare: ['compare keys.jsonl'],
  backup: ['backup --to s3://bucket/backups'],
  restore: ['restore --from s3://bucket/backups'],
};

/** Reports about connections and commands, beyond the rows for rights. */
const REDIS_REPORTS =
  'info everything, slowlog get 999, client list, client info, pubsub channels, pubsub shardchannels';

async function fill(db: Client, name: string): Promise<void> {
  for (const store of [db, db.atomic(0), db.space('tenant')]) {
    await store.setMany(['k', `${name}-key`].map((key) => [key, `of ${name}`] as const));
    await store.hash('hash').set(`${name}-field`, `of ${name}`);
  }
  for (const counter of ['count', `${name}-counter`]) await db.counter(counter).add(7n);
  await db.space(`${name}-space`).set('k', `of ${name}`);
  const space = new RawSpace(db, `${name}:${name}-space`, `${name}:${name}-queue`);
  await space.run('memdb.define', `["k",0,"${name}-field"]`);
  for (const _ of [1, 2]) await space.enqueue(`"of ${name}"`);
  await space.failNext(`of ${name}`);
  await space.run('memdb.load', space.queue, 'held', 'i'.repeat(16), '', 0, 2e12, 2e12, `"of ${name}"`, '');
  await (await db.lock(`${name}-lock`)).release();
  await db.relayMessage({ channel: textBytes(`${name}-news`), payload: textBytes(`of ${name}`), isSharded: false });
}

/** Runs `work` as shop, and then searches all that shop has received. */
async function besideNeighbour(t: ExecutionContext, work: (shop: Awaited<ReturnType<typeof shopOf>>) => Promise<void>) {
  const stage = new BackupStage(1, { nodes: 3, awaits: true, redis: true });
  const run = async (): Promise<void> => {
    const operator = operatorOptions(stage.cluster, stage.ports, 10_000);
    const create = (name: string) => new Applications(operator).create(name, { memory: '8MiB', databases: 2 });
    const theirs = await create('foreign');
    const shop = await shopOf(stage, await create('shop'), operator.client);
    // Every request is slow, and is traced.
    for (const name of stage.cluster.names) stage.world.network.link(name, 'n1').detour(2);
    for (const [name, value] of Object.entries({ 'log.slow': '1ms', 'log.sample': '1' }))
      await operator.client.admin.change({ kind: 'set', name, value });
    const neighbour = applicationClient(stage.cluster, stage.world.createPorts('neighbour'), theirs);
    const redis = await redisOf(stage.world.createPorts('their-redis'), theirs);
    await ask(redis, 'client setname foreign-program');
    await fill(shop.db, 'shop');
    let isWorking = true;
    const working = (async () => {
      for (; isWorking; await ask(redis, 'set foreign-key foreign')) await fill(neighbour, 'foreign');
    })();
    await work(shop);
    isWorking = false;
    await working;
    t.true(shop.received().length > 1000);
    t.is(new RegExp(`.{0,80}(${MARK.source}).{0,80}`, 's').exec(shop.received())?.[0], undefined);
  };
  await stage.settle(run());
  t.deepEqual(stage.cluster.fatalTexts(), []);
}

async function shopOf(stage: BackupStage, access: WithUrls, admin: Client) {
  const own = stage.world.createPorts('shop', true);
  const chunks: string[] = [];
  const connect: Transport['connect'] = (address, handler) =>
    own.transport.connect(address, {
      onOpen: () => handler.onOpen?.(),
      onDrain: () => handler.onDrain?.(),
      onClose: (error) => handler.onClose(error),
      onData: (bytes, view, start, end) => {
        chunks.push(byteText(bytes.subarray(start, end)));
        handler.onData(bytes, view, start, end);
      },
    });
  const ports = { ...own, transport: Object.assign(Object.create(own.transport), { connect }) };
  const newClient = (): Client => applicationClient(stage.cluster, ports, access, { timeoutMs: 5000 });
  return { ports, access, admin, newClient, db: newClient(), received: () => chunks.join('') };
}

async function redisOf(ports: BackupStage['ports'], { clientUrl }: WithUrls): Promise<RedisConnection> {
  const connection = new RedisConnection(ports, 'n1', [['AUTH', redisPassword(parseUrl(clientUrl).secret)]]);
  await connection.settled;
  return connection;
}

function ask(connection: RedisConnection, line: string): Promise<string | undefined> {
  return new Promise((resolve) => connection.send([line.split(' ')], (_, reply) => resolve(reply)));
}

test("no opcode shows an application its neighbour, and no report names the neighbour's bytes as its own", (t) =>
  besideNeighbour(t, async ({ ports, access, admin, db, received }) => {
    // Only an operator can give a neighbour's space a job of this queue.
    const planted = new RawSpace(admin, 'foreign:foreign-space', 'shop:shop-queue');
    await planted.enqueueMany(2);
    await planted.failNext('of foreign');
    const { keyId: id, secret } = parseUrl(access.clientUrl);
    const client = new BareClient(ports, { host: 'n1', port: SIM_PORT }, { id, secret });
    const watches = [db, db.atomic(0), db.space('tenant')].map((store) => store.watch({ collections: true }));
    const watching = watches.map((watch) => Array.fromAsync(watch));
    await db.get('k');
    let correlation = 0;
    const send = (opcode: number, body: Uint8Array): Promise<unknown> =>
      new Promise((resolve) => {
        client.expectRaw(++correlation, resolve);
        client.sendRaw(written((out) => writeFrame(out, opcode, 0, correlation, 0, 1, 0, body)));
      });
    // The neighbour has the databases from 32 on.
    const names = [...['shop:k', 'shop:', 'shop:tenant', '', 'f'].map(textBytes), storedKey(32, ''), storedKey(34, '')];
    for (const [operation, , bodyOf] of ROWS) for (const name of names) await send(Opcode[operation], bodyOf(name));
    const [queue, poll] = ['shop:shop-queue', { prefix: '', worker: 1, most: 9, waitMs: 1500, returned: [] }];
    const before = received().length;
    await send(Opcode.jobOffers, encodeJobsPoll({ queue, ...poll }));
    t.regex(received().slice(before), /shop:shop-space/);
    await send(Opcode.jobQueues, encodeQueuesRequest({ prefix: '', queue: '', after: '' }));
    t.regex(received().slice(before), /"queues":\[{"queue":"shop:shop-queue"/);
    await send(Opcode.jobQueues, encodeQueuesRequest({ prefix: '', queue: 'foreign:foreign-queue', after: '' }));
    for (const { opcode, requiredRole } of OPERATIONS)
      if (requiredRole === 'admin' || requiredRole === 'node') await send(opcode, NO_BYTES);
    await Promise.all(watches.map((watch) => watch.return()));
    await Promise.all(watching);

    await new Promise((resolve) => ports.timers.start(1000, () => resolve(0)));
    for (const _ of [1, 2, 3]) await Array.fromAsync(db.range({ prefix: 'shop-' }));
    const { requests } = await clusterSlowRequests(admin);
    const own = requests.filter(({ clientKey }) => clientKey === id);
    t.notRegex(JSON.stringify(own), MARK);
    t.is(own.find(({ operation }) => operation === 'range')?.key, 'shop:shop-');
    const { keys } = await clusterActivity(admin);
    t.false(
      keys.some(({ key }) => key === 'shop:shop-'),
      'a prefix is no hot key',
    );

    const { databases, atomicDatabases, keyspace, storage } = await db.admin.status(1);
    const numbers = [databases, atomicDatabases].flatMap((all) =>
      (all as { database: number }[]).map((one) => one.database),
    );
    t.deepEqual(
      [[...new Set(numbers)], keyspace, Object.keys(storage as object)],
      [[34], undefined, ['accountedBytes']],
    );
  }));

staged("no command gives a neighbour's queue a job", {}, async (t, stage) => {
  const [{ db }, other] = [await application(stage, 'shop'), await application(stage, 'other')];
  const space = new RawSpace(db, 'shop:t', 'other:q');
  const enqueue = space.enqueuing('"data"');
  const load = ['memdb.load', space.queue, 'held', 'i'.repeat(16), '', 0, 1, 1, '1', ''];
  for (const write of [enqueue, load]) {
    const [name, ...args] = write;
    for (const words of [write, [`${name}`.toUpperCase(), ...args], commit(write), commit(['set', 'k', 'v'], write)])
      await t.throwsAsync(space.run(...words), { code: 'not-permitted' });
    const script = ['eval', 'return redis.call(unpack(ARGV))', 0];
    for (const words of [write, commit(write)]) t.regex(await space.run(...script, ...words), /^ERR/);
  }
  await t.throwsAsync(new RawSpace(db, 'other:t', 'shop:q').enqueue('"data"'), { code: 'not-permitted' });
  t.deepEqual([await Array.fromAsync(db.keys()), await Array.fromAsync(other.db.keys())], [[], []]);
});

for (const [what, write] of Object.entries({
  jobs: (space, at) => space.enqueuing(`"${at}"`.padEnd(10_000)),
  receipts: (_, at) => ['memdb.keep', `${at}`.padEnd(16), 2e12, 'r'.repeat(10_000)],
  // Each row is short, but has a long entry in each index.
  'entries of indexes': (_, at) => ['set', `k${at}`, JSON.stringify({ a: 'a'.repeat(250) })],
} satisfies Record<string, (space: RawSpace, at: number) => Words>))
  staged(`${what} count against the limit of their application`, {}, async (t, stage) => {
    const operator = new Applications(operatorOptions(stage.cluster, stage.ports, 10_000));
    const [space, neighbour] = ['shop', 'other'].map((name) => new RawSpace(stage.db, `${name}:t`, `${name}:q`));
    for (const name of ['shop', 'other']) await operator.create(name, { memory: '1MiB', databases: 1 });
    for (let at = 0; at < 32; at++)
      await space.run(...commit(['set', 'k', ''], ['memdb.define', `["k",0,"a","${at}"]`]));
    const fillUp = async (): Promise<void> => {
      for (let at = 0; at < 200; at++, await stage.pause(100)) await space.run(...write(space, at));
    };
    await t.throwsAsync(fillUp(), { code: 'memory-full', message: /at its limit/ });
    t.is((await neighbour.enqueue('"data"')).length, 16);
  });

test('no Redis command shows an application its neighbour', (t) =>
  besideNeighbour(t, async ({ ports, access }) => {
    for (const line of ['monitor', 'psubscribe *']) {
      const listener = await redisOf(ports, access);
      listener.onPush = () => {};
      await ask(listener, line);
    }
    const reports = REDIS_REPORTS.split(', ').map((line) => line.split(' '));
    const { FLUSHES, ...others } = REDIS;
    let redis = await redisOf(ports, access);
    for (const words of [...Object.values(others).flat(), ...reports, ...FLUSHES]) {
      const line = words.map((word) => (/^[RWCH]$/.test(word) ? 'k' : /^[RH]\*$/.test(word) ? '*' : word)).join(' ');
      t.not(await ask(redis, line), undefined, line);
      if (!/subscribe|monitor|reset|quit|multi/.test(line)) continue;
      redis.onPush = () => {};
      redis = await redisOf(ports, access);
    }
  }));

test('every command of memdb has a row', (t) => {
  t.deepEqual(Object.keys(COMMAND_LINES).sort(), COMMAND_NAMES.toSorted());
});

test('no command of memdb shows an application its neighbour', (t) =>
  besideNeighbour(t, async ({ ports, access, newClient }) => {
    const connect = async (): Promise<Client> => {
      const client = newClient();
      await client.ready();
      return client;
    };
    const io = { environment: { MEMDB_URL: access.clientUrl }, ...fileWith('{"key":"k","value":"v"}\n') };
    for (const row of Object.values(COMMAND_LINES).flatMap((rows) => rows ?? [])) {
      const [line, shows = /^/] = typeof row === 'string' ? [row] : row;
      const words = line.split(' ');
      const { text } = await runCommand(ports, connect, await commandsFor(words), words, io);
      t.regex(text, shows, line);
      t.notRegex(text, /unknown (command|option)|missing required|too many arguments|is not a function/, line);
      t.notRegex(text, MARK, line);
    }
  }));
