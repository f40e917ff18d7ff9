import { join } from 'node:path';
import { type Client, connect } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { KeyCommands } from '../../src/migrate/target/key-commands.js';
import { stagingAddressOf } from '../../src/migrate/target/staged-collection.js';
import { FILLINGS, Filling, usedShare } from '../harness/support/fill-application.js';
import { TlsAuthority } from '../harness/support/tls-authority.js';
import { type Printed, type Site, startSite } from './application-site.js';

const [QUORUM, SERIAL] = [{ consistency: 'quorum' }, { consistency: 'serial' }] as const;
const LATER = new Date('2100-01-01T00:00:00Z');

const authority = await TlsAuthority.make('authority of the test');

function withSites(title: string, body: (t: ExecutionContext) => Promise<void>): void {
  test(title, async (t) => {
    if (authority !== undefined) return body(t);
    t.log('skipped: there is no openssl to make certificates');
    t.pass();
  });
}

/** A cluster of one node, with its command line. */
class Cluster {
  readonly site: Site;
  readonly #t: ExecutionContext;

  constructor(t: ExecutionContext, site: Site) {
    this.#t = t;
    this.site = site;
  }

  static async start(t: ExecutionContext): Promise<Cluster> {
    return new Cluster(t, await startSite(t, authority as TlsAuthority));
  }

  async run(line: string): Promise<Printed> {
    const printed = await this.site.memdb(line);
    this.#t.is(printed.code, 0, `memdb ${line}: ${printed.errors}${printed.text.slice(0, 500)}`);
    return printed;
  }

  async connect(url: string): Promise<Client> {
    const client = await connect(url, { timeoutMs: 60_000, ...(url === this.site.adminUrl && { role: 'admin' }) });
    this.#t.teardown(() => client.close());
    return client;
  }

  /** Runs `memdb app WORDS`, and connects with the URL that it prints. */
  async app(words: string): Promise<Client> {
    return this.connect(JSON.parse((await this.run(`app ${words} --timeout 60s --json`)).text).clientUrl);
  }

  async export(application: string): Promise<string> {
    return this.site.write(`${application}.jsonl`, (await this.run(`export --app ${application}`)).bytes);
  }
}

/** The guide's recipe: the resource keeps the highest token that it has seen, and refuses lower ones. */
async function saveReport(db: Client): Promise<boolean> {
  const lock = await db.lock('lock:report', { leaseMs: 60_000 });
  const isNewest = Number((await db.get('report')) ?? 0) < lock.token;
  if (isNewest) await db.set('report', `${lock.token}`);
  await lock.release();
  return isNewest;
}

async function fillShop(db: Client): Promise<void> {
  // Tokens in a new cluster would be lower even after its import.
  await Promise.all(Array.from({ length: 3000 }, (_, at) => db.set('session', `${at}`)));
  await saveReport(db);
  await db.cas('stock', undefined, '3');
  await db.counter('views').add(100n, { consistency: 'one' });
  await db.counter('ids').add(41n, SERIAL);
  await db.counter('mixed').add(10n, SERIAL);
  await db.counter('mixed').add(7n, { consistency: 'one' });
  await db.counter('quota').tryAdd(5n, { max: 5n });
  await db.counter('quota').subtract(5n, { consistency: 'one' });
  await db.counter('window', { expiresAt: LATER }).tryAdd(4n, { max: 5n });
  await db.counter('window', { expiresAt: LATER }).add(2n, QUORUM);
  await db.counter('window').add(1n, QUORUM);
}

const COLLECTIONS = {
  hash: [['name', 'Ada']],
  set: ['new', 'sale'],
  zset: [['ada', '1.5']],
  list: Array.from({ length: 2500 }, (_, at) => `${at}`),
  stream: [['1-1', 'job', '7']],
};
const KEY_LINES = [{ store: 'main' }, { database: 1 }].flatMap((mark) => [
  ...Object.entries(COLLECTIONS).map(([type, elements]) => ({ ...mark, key: type, type, elements })),
  { ...mark, key: 'string', value: 'text', expiresAt: LATER },
]);
const COMMANDS = [
  'HINCRBY hash visits 1',
  'HGET hash name',
  'SADD set sale old',
  'ZINCRBY zset 1 ada',
  'LPOP list',
  'RPOP list',
  'XADD stream 1-* job 8',
  'XRANGE stream - +',
  'APPEND string s',
  'PEXPIRETIME string',
];

async function program(cluster: Cluster, application: string, db: Client): Promise<unknown[]> {
  const results: unknown[] = [await saveReport(db), await db.cas('stock', '3', '2'), await db.get('session')];
  for (const name of ['views', 'ids', 'mixed', 'quota', 'window']) {
    const counter = db.counter(name);
    // A copy leaves out the adds that sum to 0.
    const parts = (await counter.parts()).filter(({ value }) => value !== 0n);
    results.push(name, parts, await counter.add(1n, SERIAL));
    await counter.add(20n, QUORUM);
    const { added, remaining } = await counter.tryAdd(1n, { max: 15n });
    results.push(added, remaining, await counter.get());
  }
  for (const at of ['', ' --database 1'])
    for (const command of COMMANDS)
      results.push((await cluster.run(`redis --app ${application}${at} ${command}`)).text);
  return results;
}

withSites('a program gets the same results from an application and from each kind of copy', async (t) => {
  const [home, imported, restored] = await Promise.all([1, 2, 3].map(() => Cluster.start(t)));
  const create = (cluster: Cluster, name: string) => cluster.app(`create ${name} --memory 8MiB --databases 2`);
  const shop = await create(home, 'shop');
  await home.run(`import ${home.site.write('keys.json', JSON.stringify(KEY_LINES))} --app shop`);
  await fillShop(shop);
  const [file, backup] = [await home.export('shop'), join(home.site.directory, 'backup')];
  await home.run(`backup --to ${backup}`);

  const copies: (readonly [Cluster, string, Client])[] = [];
  for (const [cluster, name] of [
    [home, 'staging'],
    [imported, 'shop'],
  ] as const) {
    copies.push([cluster, name, await create(cluster, name)]);
    t.notRegex((await cluster.run(`import ${file} --app ${name}`)).errors, /tokens/);
  }
  t.true((await shop.lock('other', { leaseMs: 1000 })).token < 2 ** 30, 'a copy in the same cluster raises no stamp');
  await restored.run(`restore --from ${backup} --app shop`);
  copies.push([restored, 'shop', await restored.app('show shop')]);

  for (const [cluster, name] of copies) await cluster.run(`compare ${file} --app ${name}`);
  const expected = await program(home, 'shop', shop);
  t.is(expected[0], true);
  for (const copy of copies) t.deepEqual(await program(...copy), expected);
});

withSites('the counters of older files are stored with their values', async (t) => {
  const cluster = await Cluster.start(t);
  const [shop, copy] = [await cluster.app('create shop --memory 1MiB'), await cluster.app('create copy --memory 1MiB')];
  t.regex(
    (await cluster.run('export --app shop')).text,
    /^\{"origin:[\w-]+:\d+":null,"export:begins":null,"export:ends":null\}\n$/,
    'locks alone have tokens too',
  );
  await shop.counter('views').add(5n, QUORUM);
  const older = cluster.site.write('older.jsonl', '{"counter":"views","value":"5"}\n');
  t.regex((await cluster.run(`import ${older} --app copy`)).errors, /tokens of locks may be lower here/);
  await cluster.run(`compare ${older} --app shop`);
  const kinds = ['"serial":null', '"plain":null', '"serial":"9"'];
  const lines = kinds.map((kind, at) => `{"counter":"c${at}","value":"5",${kind}}\n`);
  await cluster.run(`import ${cluster.site.write('kinds.jsonl', lines.join(''))} --app copy`);
  for (const name of ['views', 'c0', 'c1', 'c2']) t.is(await copy.counter(name).add(1n), 6n);
  const { code, text } = await cluster.site.memdb(`compare ${older} --app copy`);
  t.is(code, 3);
  t.regex(text, /counter "views": its value is 5 .* 6/);
  const exhausting = cluster.site.write('high.jsonl', `{"key":"k","value":"v","origin:ab:${2 ** 52}":null}\n`);
  t.regex((await cluster.run(`import ${exhausting} --app copy`)).errors, /too high for an import to pass them/);
});

withSites('a copy of each type fits the limit of its original, and can be repeated', async (t) => {
  const cluster = await Cluster.start(t);
  await cluster.run('status --timeout 60s');
  const admin = await cluster.connect(cluster.site.adminUrl);
  const create = (name: string) => cluster.app(`create ${name} --memory 128KiB --databases 1`);
  for (const name of FILLINGS) {
    await new Filling(name, await create(name), admin).fillTo(0.8);
    await create(`${name}-copy`);
    const file = await cluster.export(name);
    for (const _ of [1, 2]) await cluster.run(`import ${file} --app ${name}-copy`);
    const [original, copy] = [await usedShare(admin, name), await usedShare(admin, `${name}-copy`)];
    t.true(copy < 1.1 * original, `${name}: ${original} of the limit became ${copy}`);
  }
});

withSites('what an interrupted run has left makes room, and what cannot fit is refused before a write', async (t) => {
  const cluster = await Cluster.start(t);
  const db = await cluster.app('create shop --memory 1MiB --databases 1');
  const admin = await cluster.connect(cluster.site.adminUrl);
  const untilUsed = async (share: number): Promise<void> => {
    if ((await usedShare(admin, 'shop')) < share) await untilUsed(share);
  };
  const fileOf = (fill: string): string => {
    const parts = [1, 2, 3].map((part) => ({
      key: 'jobs',
      type: 'list',
      part,
      more: part < 3,
      elements: Array(200).fill(fill.repeat(1000)),
    }));
    return cluster.site.write(`${fill}.json`, JSON.stringify([{ key: 'first', value: fill }, ...parts]));
  };
  const redis = async (command: string): Promise<string> =>
    (await cluster.run(`redis --app shop --database 0 ${command}`)).text;
  const { key } = stagingAddressOf({ key: Buffer.from('jobs') }, undefined);
  await new KeyCommands(db, 60_000, { database: 32 }).write(key, [['rpush', ...Array(500).fill('x'.repeat(1000))]]);
  await untilUsed(0.45);
  await cluster.run(`import ${fileOf('a')} --app shop`);
  t.regex(await redis('DBSIZE'), /\b2\b/);
  const backup = join(cluster.site.directory, 'backup');
  const refused = await cluster.site.memdb(`import ${fileOf('b')} --app shop`);
  t.regex(
    refused.errors,
    /nothing is stored.*key "jobs" is built beside the one that it replaces.*delete that key first/,
  );
  t.regex(await redis('GET first'), /a/);

  await cluster.run(`backup --to ${backup}`);
  t.regex((await cluster.run(`restore --from ${backup} --app shop --prefix jobs --overwrite`)).text, /^1 key restored/);
  await redis('FLUSHDB');
  await db.setMany(Array.from({ length: 600 }, (_, at) => [`${at}`, 'x'.repeat(1000)]));
  await cluster.run(`backup --to ${backup}-main`);
  const overwrite = async (from: string): Promise<string> =>
    (await cluster.site.memdb(`restore --from ${from} --app shop --overwrite`)).errors;
  t.regex(await overwrite(backup), /nothing is restored.*shop would hold about 1\.\d+ MiB/);
  await Promise.all(Array.from({ length: 600 }, (_, at) => db.delete(`${at}`)));
  await cluster.run(`restore --from ${backup} --app shop --overwrite`);
  await untilUsed(0.55);
  t.regex(await overwrite(`${backup}-main`), /nothing is restored.*shop would hold about 1\.\d+ MiB/);
});
