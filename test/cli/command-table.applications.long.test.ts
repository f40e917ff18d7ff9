import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { text as textOf } from 'node:stream/consumers';
import { type Client, connect, queue, table } from '@memdb/client';
import { formatUrl, parseUrl } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { Command } from 'commander';
import { Redis } from 'ioredis';
import { commandsFor } from '../../src/cli/command-table.js';
import type { CliContext } from '../../src/cli/context/cli-context.js';
import { KeyCommands } from '../../src/migrate/target/key-commands.js';
import { RESTORE_MARKER } from '../../src/model/database-prefix.js';
import type { CliIo } from '../../src/terminal/cli-io.js';
import { until } from '../harness/support/real-node.js';
import { TlsAuthority } from '../harness/support/tls-authority.js';
import { type Printed, type Site, startSite } from './application-site.js';

const STORES = [
  { store: 'main', mark: { store: 'main' }, at: '--app shop', other: '--app shop --database 1', cell: 'main' },
  { store: 'redis', mark: { database: 1 }, at: '--app shop --database 1', other: '--app shop', cell: 'shop/1' },
] as const;
const TYPES = ['hash', 'list', 'set', 'stream', 'string', 'zset'] as const;
const NAMES = TYPES.map((type) => `t:${type}`);
/** Each store has the same names, and its own name in each value. The list needs several parts. */
const LINES = STORES.flatMap(({ store, mark }) => {
  const contents = {
    hash: [['f', store]],
    list: new Array(2500).fill(store),
    set: [store],
    stream: [['1-1', 'f', store]],
    zset: [[store, '1']],
  };
  return [
    ...Object.entries(contents).map(([type, elements]) => ({ ...mark, key: `t:${type}`, type, elements })),
    { ...mark, key: 't:string', value: store, expiresAt: '2100-01-01T00:00:00Z' },
    { ...mark, key: `only-${store}`, value: '1' },
  ];
});

const authority = await TlsAuthority.make('authority of the test');
const cleanUps: (() => unknown)[] = [];
let site: Site;
let db: Client;
let shopUrl: string;
let seed: string;

test.before(async () => {
  if (authority === undefined) return;
  site = await startSite({ teardown: (work) => void cleanUps.unshift(work as () => unknown) }, authority);
  await run('app create staging --memory 8MiB --databases 2 --timeout 60s');
  shopUrl = (await json('app create shop --memory 8MiB --databases 3')).clientUrl;
  db = await connect(shopUrl, { timeoutMs: 60_000 });
  cleanUps.unshift(() => db.close());
  seed = site.write(
    'seed.jsonl',
    [...LINES, { counter: 'visits', value: '7' }].map((line) => JSON.stringify(line)).join('\n'),
  );
  await run('set t:string stranger');
});
test.after.always(async () => {
  for (const cleanUp of cleanUps) await cleanUp();
});

async function run(line: string, code = 0, io?: Partial<CliIo>): Promise<Printed> {
  const printed = await site.memdb(line, io);
  if (printed.code !== code) throw new Error(`${line} ended with ${printed.code}: ${printed.text}${printed.errors}`);
  return printed;
}
const text = async (line: string, code = 0): Promise<string> => (await run(line, code)).text;
const errors = async (line: string, code = 0): Promise<string> => (await run(line, code)).errors;
const json = async (line: string, code = 0) => JSON.parse(await text(`${line} --json`, code));
const exported = async (options: string): Promise<string> =>
  site.write('export', (await run(`export ${options}`)).bytes);
const watched = (options: string, last = 'synced'): Promise<Printed> =>
  run(`watch ${options}`, 0, {
    writeOutput: (line) => void (`${line}`.includes(last) && process.emit('SIGHUP', 'SIGHUP')),
  });

/** Each test begins with the keys of `LINES` in shop. */
function seeded(title: string, work: (t: ExecutionContext) => Promise<void>): void {
  test.serial(title, async (t) => {
    if (authority === undefined) {
      t.log('skipped: there is no openssl to make certificates');
      t.pass();
      return;
    }
    await run(`import ${seed} --app shop --mirror --yes`);
    await work(t);
  });
}

for (const { store, at, other, cell } of STORES) {
  const program = () => (store === 'main' ? db : db.atomic(1));

  seeded(`commands on one key reach every type in the ${store} store`, async (t) => {
    t.is(await program().hash('t:hash').get('f'), store);
    for (const type of TYPES) {
      const key = `t:${type}`;
      const facts = type === 'string' ? { value: store, expiresAt: '2100-01-01T00:00:00.000Z' } : { collection: type };
      t.like(await json(`get ${key} ${at} --consistency quorum`), facts);
      t.like(await json(`explain ${key} ${at}`), { ...facts, found: true });
      t.is(await text(`contains ${key} ${at} --consistency one`), 'true\n');
      if (type !== 'string') {
        const [, advice] = /: memdb (.*)\n$/.exec(await text(`get ${key} ${at}`)) ?? [];
        t.regex(await text(advice), new RegExp(`[[,]"${store}"|^${store}$`, 'm'));
        t.is((await json(`cas ${key} a b ${at}`, 1)).error.code, 'wrong-type');
      }
      const isReplicated = store === 'main' && type === 'string';
      t.regex(
        await text(`quorum-get ${key} ${at} --replies all --json`, isReplicated ? 0 : 1),
        isReplicated ? /"value":"main"/ : /memdb explain/,
      );
      await run(`set ${key} new ${at} --ttl 1h --consistency serial`);
      const { value, expiresAt } = await program().getVersion(key);
      t.true(value === 'new' && Number(expiresAt) <= Date.now() + 3_600_000);
    }
    await run(`import ${seed} --app shop`);
    for (const key of NAMES) {
      t.regex(await errors(`delete ${key} ${at} --consistency quorum`), /has its own key .* which stays as it is/);
      t.false(await program().contains(key));
      t.regex(await errors(`get ${key} ${at}`, 3), /has the key/);
    }
    await run(`set file ${at} --file ${site.write('value', 'a')}`);
    await run(`cas file a b ${at}`);
    await run(`cas file c --absent ${at}`, 3);
    t.deepEqual([await program().get('file'), await text('get t:string')], ['b', 'stranger']);
  });

  seeded(`commands on many keys reach every type in the ${store} store`, async (t) => {
    t.deepEqual((await json(`keys ${at} --prefix t:`)).keys.sort(), NAMES);
    t.deepEqual((await text(`keys ${at} --prefix t: --long --sorted`)).match(/^\w+/gm)?.slice(), [...TYPES]);
    t.is(await text(`keys ${at} --start t:l --end t:st --reverse --limit 5`), 't:set\nt:list\n');
    t.is(await text(`keys ${at} --delimiter :`), `only-${store}\nt:\n`);
    const events = (await watched(`${at} --prefix t: --collections --json`)).text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    t.deepEqual(events.flatMap(({ key, collection = 'string' }) => (key ? collection : [])).sort(), [...TYPES]);
    await program().set('t:string', 'later');
    t.regex((await watched(`${at} --prefix t: --from ${events.at(-1).token}`, 'later')).text, /put "t:string" "later"/);
    const usage = await text(`usage ${at} --prefix t:`);
    for (const type of TYPES) t.regex(usage, new RegExp(` ${type} .* ${cell} +"t:${type}"`));
    async function* readLines(): AsyncGenerator<string> {
      yield* ['get t:string', 'counter get visits', 'contains t:hash', 'get only-redis --database 1', 'nodes'];
    }
    t.regex((await run(`shell ${at}`, 0, { readLines })).text, /^later\n7\ntrue\n1\n/);
    t.regex(await text(`delete --prefix t: ${at} --dry-run`), /^6 keys .* shop's (main|Redis) store; nothing/);
    await run(`delete --prefix t: ${at} --yes`);
    t.deepEqual([(await json(`keys ${at}`)).count, (await json(`keys ${other}`)).count], [1, 7]);
  });

  seeded(`a command that misses a key of the ${store} store names the option for it`, async (t) => {
    const key = `only-${store}`;
    const advice =
      store === 'main'
        ? /but shop's main store has .*(leave |with)out --database/
        : /but database 1 of shop's Redis store has .*--database 1/;
    const ofStore = store === 'main' ? ['redis GET', 'export --prefix'] : ['counter get'];
    for (const command of ['get', 'contains', 'explain'])
      t.regex(await errors(`${command} ${key} ${other}`, 3), advice);
    for (const command of ['keys --prefix', 'keys --long --prefix', 'delete', 'delete --prefix', ...ofStore])
      t.regex(await errors(`${command} ${key} ${other}`), advice, command);
    t.regex((await watched(`--prefix ${key} ${other}`)).errors, advice);
    t.regex(await errors(`cas ${key} 1 2 ${other}`, 3), advice);
    t.deepEqual((await json(`set ${key} 2 ${other}`)).elsewhere, [
      { store, ...(store === 'redis' && { database: 1 }) },
    ]);
    t.is(await program().get(key), '1');
    t.deepEqual(await json(`get nowhere ${at}`, 3), { key: 'nowhere', found: false });
  });
}

seeded('a place is named as tables print it, or by its own URL, and a wrong one is refused', async (t) => {
  t.is(await text('get t:string --database shop/1'), 'redis');
  for (const app of ['', ' --app shop']) t.is(await text(`get t:string --url ${shopUrl} --database 1${app}`), 'redis');
  t.regex(
    await errors(`export --prefix shop:only --url ${shopUrl.replace(/&keyPrefix=[^&]*|keyPrefix=[^&]*&/, '')}`),
    /names keep "shop:"/,
  );
  t.regex(await errors('get k --app staging --database shop/1', 2), /different applications/);
  for (const command of ['get k', 'usage', 'shell', 'redis-url', 'redis DBSIZE', 'export', `import ${seed}`]) {
    t.regex(await errors(`${command} --app shop --database 3`, 2), /shop's Redis store has the databases 0 to 2/);
    t.regex(await errors(`${command} --app shoe`, 1), /no application "shoe"/);
  }
  for (const database of [3, 16]) {
    await run(`redis SADD bare member --database ${database}`);
    for (const command of ['get', 'explain'])
      t.is((await json(`${command} bare --database ${database}`)).collection, 'set');
  }
});

seeded('counters and locks are in the main store', async (t) => {
  await run('counter add n 5 --app shop --ttl 1h --consistency quorum');
  await run('counter subtract n --app shop --serial --expires-at 2100-01-01T00:00Z');
  t.regex((await watched('--app shop --counters')).text, /put "n" "4"/);
  await run('counter delete n --app shop');
  t.is(await db.counter('n').get(), 0n);
  await using _held = await db.lock('job', { leaseMs: 600_000 });
  for (const option of ['--try', '--wait 300ms']) await run(`lock job --app shop --lease 1s ${option} -- true`, 3);
  for (const status of [0, 3]) await run('lock daily --app shop --once-per 1d -- true', status);
  await run('lock daily:period --app shop --break');
  t.false(await db.contains('daily:period'));
  for (const command of ['counter get n', 'lock job true', 'watch --counters'])
    t.regex(await errors(`${command} --app shop --database 1`, 2), /belong to no database/);
});

seeded('export, import and compare carry a whole application to another name', async (t) => {
  const file = await exported('--app shop');
  t.regex(await text(`import ${file} --app staging --dry-run`), /\b14\b/);
  t.is((await json(`compare ${file} --app staging`, 3)).count, 15);
  t.is(await text(`import ${file} --app staging --atomic --skip-size-check`), '14 keys and 1 counter stored\n');
  t.regex(
    await text(`compare ${seed} --app staging --atomic --encoding utf-8 --skip-other-types`),
    /^14 keys .* no difference/,
  );
  for (const line of ['set extra 1', 'delete t:hash --database 1', 'counter add visits --serial'])
    await run(`${line} --app staging`);
  t.deepEqual((await text(`compare ${file} --app staging`, 3)).split('\n').slice(0, 3), [
    'database 1, key "t:hash": only in the source',
    'main store, key "extra": only in MemDB',
    'counter "visits": its value is 7 in the source, 8 in MemDB',
  ]);
  await run(`compare ${file} --app staging --from-database 1 --database 1 --prefix t:s`);
  t.like(await json(`import ${file} --app staging --if-absent --merge-spaces --prefix t:`), { keys: 1, kept: 11 });
  t.like(await json(`import ${file} --app staging --mirror --yes`), { removed: 1, unchanged: 14 });
  await run(`compare ${file} --app staging`);
  t.regex(await errors(`import ${file} --app staging --database 0 --prefix only`, 1), /--from-database/);
  t.like(await json(`import ${file} --app staging --from-database 1 --database 0 --replace-spaces`), {
    keys: 7,
    counters: 0,
  });
  const mixed = await exported('--app staging --prefix only --counter visits');
  t.regex(await errors(`import ${mixed}`, 1), /would meet in database 0/);
  await run(`import ${mixed} --atomic`);
  t.is(await text('get only-main'), '1');
});

seeded('unmarked lines go to the Redis store, and a format that holds one store says so', async (t) => {
  const old = site.write('old.jsonl', '{"key":"a","value":"1"}\n{"database":1,"key":"b","value":"2"}');
  t.regex(await errors(`import ${old} --app shop --mirror --yes`), /main store keeps its keys/);
  await run(`import ${site.write('a.csv', 'store,key,value\nMain,a,3')} --app shop --encoding windows-1252`);
  t.deepEqual(await Promise.all([db.atomic(0).get('a'), db.atomic(1).get('b'), db.get('a'), db.get('t:string')]), [
    '1',
    '2',
    '3',
    'main',
  ]);
  t.regex(await errors('export --app shop --format rdb', 1), /main store: left out.*--store redis/);
  for (const [store, keys] of Object.entries({ main: 8, redis: 2 })) {
    const file = await exported(`--app shop --format rdb --store ${store} --for valkey-9 --merge`);
    t.like(await json(`import ${file} --app staging --skip-other-types`), { keys });
  }
  const { url, ca } = await json('redis-url --app shop');
  await run(`import --from ${url}?ca=${ca} --all-databases --app staging --mirror --yes`);
  t.regex(await errors(`compare --with ${url}?ca=${ca} --all-databases --app staging`), /main store is not compared/);
  const large = Array.from({ length: 9 }, (_, at) => `main,${at},${'x'.repeat(2 ** 20)}\n`).join('');
  t.regex(
    await errors(`import ${site.write('a.csv', `store,key,value\n${large}`)} --app shop`, 1),
    /nothing is stored.* application shop would hold/,
  );
});

seeded('a mirror of one store leaves the other alone', async (t) => {
  const mirror = async (options: string): Promise<string> =>
    errors(`import ${await exported(`--app shop ${options}`)} --app shop --mirror --yes`);
  t.regex(await mirror('--store redis'), /shop's main store keeps its keys/);
  t.regex(await mirror('--store main'), /shop's Redis store keeps its keys/);
  await db.set('stale', '1');
  t.like(await json(`import ${seed} --app shop --mirror --yes --prefix stale`), { removed: 1 });
  await run(`compare ${seed} --app shop`);
  // This file has only a counter.
  await mirror('--store main --prefix visits');
  t.deepEqual([await db.get('t:string'), await db.atomic(1).get('t:string')], [undefined, 'redis']);
});

seeded('a held lock is not copied, compared or removed by a mirror', async (t) => {
  const earlier = await exported('--app shop');
  await using _held = await db.lock('job', { leaseMs: 600_000 });
  await run(`compare ${earlier} --app shop`);
  t.like(await json(`import ${earlier} --app shop --mirror --yes`), { removed: 0 });
  await run('lock job --app shop --try -- true', 3);
  await db.set('job-data', '{"holder":"Ada","nonce":"1","leaseMs":5}');
  const printed = await run('export --app shop --prefix job');
  t.regex(printed.errors, /1 lock left out/);
  t.is(JSON.parse(printed.text).key, 'job-data');
});

seeded('odd names stay in their database, and one that cannot be read does not end an export', async (t) => {
  // In the cluster's database 0 these bytes would name the key x of database 1.
  const name = Buffer.from('\xffdb\x01x', 'latin1');
  await db.atomic(0).set(name, 'binary');
  await run('redis SET  empty --app shop');
  await run('set shop: unreachable');
  const printed = await run('export --app shop', 1);
  await run('delete shop:');
  t.regex(printed.errors, /key "": its whole name is the prefix/);
  await run('redis FLUSHDB --app shop');
  const file = site.write('odd.jsonl', printed.bytes);
  t.like(await json(`import ${file} --app shop`), { keys: 16, counters: 1 });
  t.deepEqual([await db.atomic(0).get(name), await text('redis GET  --app shop')], ['binary', 'empty\n']);
  await run(`compare ${file} --app shop`);
  t.regex(
    await errors(`import ${site.write('a.jsonl', '{"database":0,"key":"","value":"1"}')}`, 1),
    /its key is empty/,
  );
});

seeded('a server is not taken for a file', async (t) => {
  for (const [command, option] of [
    ['import', '--from'],
    ['compare', '--with'],
  ])
    t.is(
      await errors(`${command} redis://:secret@127.0.0.1`, 2),
      `memdb: a URL is no file: name a running Redis with ${option} redis://HOST\n`,
    );
  const { text: answer } = await run(`compare --with 127.0.0.1:${site.httpPort} --timeout 1s --json`, 1, {
    isFile: () => true,
  });
  t.regex(answer, /the Redis at/);
});

seeded('a database that a restore has not finished is named as the application knows it', async (t) => {
  const { database } = (await json('databases')).databases.find(({ name }: { name: string }) => name === 'shop/1');
  await new KeyCommands(db, 60_000, { database }).runInDatabase([['set', RESTORE_MARKER, '']], true);
  t.teardown(async () => void (await run('redis FLUSHDB --database shop/1')));
  t.regex(await errors('export --app shop', 1), /database 1 of shop's Redis store: LOADING/);
  t.regex(await errors('set k v --app shop'), /not all the rest of shop could be searched/);
});

seeded('a flush through Sentinel and TLS is named in log, metrics and backups, and undone by that name', async (t) => {
  const from = `--from ${site.directory}/backups`;
  await run(`backup --to ${site.directory}/backups`);
  t.regex(await text(`backups ${from}`), / shop\/1=7/);
  const { name, sentinels, password, sentinelPassword, database, ca } = await json(
    'redis-url --app shop --sentinel --database 1',
  );
  const tls = { ca: readFileSync(ca) };
  const redis = new Redis({
    name,
    sentinels,
    password,
    sentinelPassword,
    db: database,
    tls,
    sentinelTLS: tls,
    enableTLSForSentinelMode: true,
  });
  t.teardown(() => redis.disconnect());
  t.is(await redis.get('t:string'), 'redis');
  t.regex(await text('connections --app shop --database 1'), /^CLIENT_KEY.*\nshop\..* shop\/1 .*\n$/);
  await Promise.all([redis.flushdb(), db.delete('only-main')]);
  await until(() => /"flush".*"application":"shop","databaseName":"shop\/1"/.test(site.node.stderr));
  const [metrics] = await once(get({ host: '127.0.0.1', port: site.httpPort, path: '/metrics', ...tls }), 'response');
  t.regex(
    await textOf(metrics),
    /redis_commands_total{database="\d+",command="flushdb",application="shop",database_name="shop\/1"} 1/,
  );
  const [rescue] = /restore --app shop --database 1 .*/.exec(await errors(`backup --to ${site.directory}/backups`)) ?? [
    '',
  ];
  t.regex(await text(`${rescue} --dry-run`), /7 keys would be restored/);
  t.regex(await errors(rescue), /LOADING until restored: database shop\/1/);
  t.like(await json(`compare ${seed} --app shop`, 3), { count: 1, differences: [{ store: 'main', key: 'only-main' }] });
  t.regex(await errors(rescue, 1), /has keys in database 1 of shop's Redis store/);
  await run(`${rescue} --as 2 --overwrite --allow-loss --skip-size-check`);
  await run(`compare ${seed} --app shop --from-database 1 --database 2`);
  for (const as of [3, 20])
    t.regex(await errors(`${rescue} --as ${as}`, 2), /has the databases 0 to 2, and no database/);
  t.regex(
    await errors(`restore ${from} --app shop --database 1 --merge`, 1),
    /no keys in database 1 of shop's Redis store/,
  );
  for (const { at } of STORES) await run(`delete --prefix t: ${at} --yes`);
  t.regex(
    await errors(`restore ${from} --app shop --prefix t: --keep-secrets`, 2),
    /--keep-secrets.*cannot be used with/,
  );
  t.regex(await text(`restore ${from} --at 1 --app shop --prefix t:`), /^12 keys restored/);
  t.is(await db.get('only-main'), undefined);
  t.regex(await text(`restore ${from} --at 1 --app shop --store main --merge`), /^1 key and 0 counters restored/);
  t.is(await db.get('only-main'), '1');
  t.regex(await text(`restore ${from} --at 1 --app shop --merge-spaces`), /^0 keys and 0 counters restored/);
  t.regex(await text(`backups ${from} --at 1 --app shop`), /\n1 .* no +\d+ +shop\/main=\d+( shop\/\d=\d+)+\n$/);
  t.regex(await errors(`backups ${from} --app shop --space none`, 3), /has the space "none"\n$/);
  for (const option of ['--verify', '--prune 1'])
    t.regex(await errors(`backups ${from} --app shop ${option}`, 2), /cannot be used with/);
});

seeded('reports name the databases of applications, and can show one application alone', async (t) => {
  t.regex(
    await text('databases --app shop --database 1'),
    /^database.*\nshop\/1 +7 +\S+ +8.00MiB .*\n\nshop uses .* of 8.00MiB.*\n$/,
  );
  for (const command of ['status', 'usage']) t.regex(await text(command), / shop\/1 /);
  t.regex(await errors('keys'), /--app shop --database 1/);
  t.regex(await errors('keys --app shop'), /Redis store has keys: use --database 1/);
  const { keys, prefixes, counterBytes } = await json('usage --app shop');
  t.true(keys === 14 && counterBytes > 0);
  t.like(prefixes, [
    { store: 'redis', database: 1, key: 't:' },
    { store: 'main', database: undefined, key: 't:' },
  ]);
  await run('setting log.slow 1ms');
  const hasHotKey = async (command: string): Promise<boolean> =>
    /main( +|.*)"hot"|"hot" in the main/.test(await text(command));
  for (const command of ['top --once --limit 50', 'slow --limit 256']) {
    do await Promise.all(Array.from({ length: 500 }, () => db.set('hot', 'v')));
    while (!(await hasHotKey(`${command} --app shop`)));
    for (const place of ['staging', 'shop --database 1']) t.notRegex(await text(`${command} --app ${place}`), /"hot"/);
  }
  t.deepEqual((await json('conflicts --app shop --database 1')).conflicts, []);
  t.deepEqual((await json(`connections --app staging --key ${new URL(shopUrl).username}`)).connections, []);
});

seeded('redis-url and keygen hand out no more than is meant', async (t) => {
  t.regex(await text('redis-url --app shop --sentinel'), /username +shop\.[\s\S]*tls +true\nca +\S+ca.pem\n$/);
  t.regex(await text('redis-url --app shop --atomic --tls --address lb:6379'), /^rediss:\/\/shop\.\S+@lb:6379\n$/);
  t.is((await json('redis-url --app shop --cluster')).port, site.httpPort + 3);
  for (const option of ['--key', '--keys', '--config']) await run(`redis-url --app shop ${option} x`, 2);
  t.regex(
    await errors(`redis-url --sentinel --atomic --keys ${site.directory}/keys.toml --address a:1`),
    /all data.*--app NAME/,
  );
  const { database } = (await json('databases')).databases.find(({ name }: { name: string }) => name === 'shop/1');
  for (const option of ['--atomic-from', '--database'])
    t.regex(await errors(`keygen --role client ${option} ${database}`), /warning: shop's Redis store has/);
  t.is(await errors('keygen --role client --atomic-from 16'), '');
  t.regex(
    (await run('keygen --role client --atomic-from 32', 0, { environment: { MEMDB_URL: shopUrl } })).errors,
    /not checked/,
  );
});

seeded('the spaces of an application are read, written, copied and dropped', async (t) => {
  const at = '--app shop --space acme';
  await run(`set plan free ${at}`);
  await run(`cas plan free paid ${at}`);
  await run(`contains plan ${at}`);
  await run(`redis ${at} set seats 5`);
  t.deepEqual([await text(`keys ${at}`), await db.space('acme').get('plan')], ['plan\nseats\n', 'paid']);
  t.regex((await watched(at)).text, /put "plan" "paid"/);
  const readLines = async function* (): AsyncGenerator<string> {
    yield 'get seats';
  };
  t.regex((await run(`shell ${at}`, 0, { readLines })).text, /^5\n/);
  await run(`delete seats ${at}`);
  t.is(await text('space list --app shop --prefix ac --limit 1'), 'acme\n');
  await run('space expire acme --app shop --ttl 1h');
  t.truthy(await db.space('acme').expiresAt());
  await run('space expire acme --app shop --never');
  t.like(await json('space size acme --app shop'), { keys: 1 });
  const file = await exported(at);
  await run(`backup --to ${site.directory}/spaces`);
  for (const copy of [`import ${file}`, `restore --from ${site.directory}/spaces`]) {
    await run('space drop acme --app shop --yes');
    await run(`get plan ${at}`, 3);
    await run(`${copy} ${at}`);
    await run(`compare ${file} ${at}`);
    t.is((await json(`get plan ${at}`)).value, 'paid');
  }
  await run('space drop acme --app shop --yes');
  for (const command of ['list', 'size acme', 'expire acme --never', 'drop acme --yes'])
    await run(`space ${command} --app shop --database 1`, 2);
});

seeded("an application's jobs, indexes and changes are shown under its own names", async (t) => {
  const [acme, mails] = [db.space('acme'), queue('mails', undefined, { attempts: 1 })];
  const tickets = acme.table(table({ prefix: 'ticket:' }, undefined, { byRank: ['rank'] }));
  for (const rank of [1, 2, 3, 4]) await tickets.set(`${rank}`, { rank });
  t.regex(await text('space indexes acme --app shop'), /ticket:/);
  const query = 'space query acme --app shop --prefix ticket: --by rank';
  t.is(await text(`${query} --count`), '4\n');
  const { cursor } = await json(`${query} --start 2 --end 4 --reverse --limit 1`);
  t.is(await text(`${query} --start 2 --end 4 --reverse --cursor ${cursor}`), 'ticket:2 {"rank":2}\n');

  const changes = '--app shop --space acme --changes';
  const token = /^whole (.*)$/m.exec((await watched(changes, 'whole')).text)?.[1];
  await tickets.delete('2');
  t.regex(
    (await watched(`${changes} --from ${token}`, 'whole')).text,
    /^clear after "ticket:1" before "ticket:3"\n(put .*\n)*whole /,
  );

  await acme.enqueue(mails, 'hello');
  const failure = Promise.withResolvers();
  const worker = db.work(mails, () => Promise.reject(new Error('no route')), { onError: failure.resolve });
  await failure.promise;
  await worker.stop();
  const at = '--app shop --queue mails --space acme';
  t.regex(await text(`jobs failed ${at} --limit 1`), /"mails" +"acme" .*no route/);
  t.is(await text(`jobs retry ${at} --all --dry-run`), '1 failed job; nothing was retried\n');
  t.is(await text(`jobs delete ${at} --held`), '0 held jobs; nothing was deleted\n');
  t.is(await text(`jobs delete ${at} --failed --yes`), 'deleted 1 failed job\n');
  await run('jobs queues --app shop --database 1', 2);
  await acme.drop();
});

seeded('these tests have used each option of each command that takes --app', async (t) => {
  const program = new Command();
  for (const register of await commandsFor([])) register(program, {} as CliContext);
  // These say how a cluster, a backup or a Redis is read, and have their own tests.
  const unrelated = /--(url|timeout|identity|instance-metadata|follow|no-psync)$/;
  const unused = program.commands.flatMap((command) => {
    const options = [command, ...command.commands].flatMap((one) => one.options.map(({ long }) => long));
    return options.includes('--app') ? options.map((option) => `${command.name()} ${option}`) : [];
  });
  t.deepEqual(
    unused.filter((one) => !site.usedOptions.has(one) && !unrelated.test(one)),
    [],
  );
});

seeded('app list has a row for each application, and app rotate issues a second secret', async (t) => {
  t.regex(await text('app list'), /^shop +active +\S+ +8\.00MiB +noeviction +3$/m);
  const before = (await json('app show staging')).clientUrl;
  const rotated = await run('app rotate staging');
  t.regex(rotated.errors, /memdb app rotate staging --finish/);
  t.like(await run('app rotate staging', 1), { text: '' }, 'a second rotation prints no URL');
  t.is(await text('app rotate staging --finish'), 'the earlier secret of staging has ended\n');
  const after = (await json('app show staging')).clientUrl;
  t.true(after !== before && rotated.text.includes(after));
});

seeded('a command for administrators says so if its URL is that of an application', async (t) => {
  const refusal = await errors(`app list --url ${shopUrl}`, 1);
  t.regex(refusal, /^memdb: The access key shop\.\w+ is that of the application shop, and no admin key.*role admin/s);
  const wrong = formatUrl({ ...parseUrl(shopUrl), secret: new Uint8Array(32) });
  t.regex(await errors(`app list --url ${wrong}`, 1), /did not prove/);
});

seeded('the shell completes commands, and the words after them', async (t) => {
  await run('shell', 0, {
    readLines: async function* (_prompt, complete) {
      t.deepEqual(complete(' qu'), [['quorum-get ', 'quit '], 'qu']);
      t.deepEqual(complete('counter s'), [['subtract '], 's']);
      for (const name of ['get', 'constructor']) t.deepEqual(complete(`${name} s`), [[], 's']);
      yield 'exit';
    },
  });
});
