import { existsSync } from 'node:fs';
import { createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { connect } from '@memdb/client';
import { KeyValue } from '@memdb/clustermanager/parts/grpc/generated/memdb_pb.js';
import test from 'ava';
import { Redis } from 'ioredis';
import { chromium } from 'playwright-core';
import { startDev, stopDev } from './dev-process.js';
import { runMemDb, temporaryDirectory } from './memdb-process.js';

const executablePath = '/usr/bin/chromium';

test('an application is made, used through every door, limited, restored and removed', async (t) => {
  const directory = temporaryDirectory(t);
  const dev = await startDev(t, directory);
  const { manager, adminUrl, grpc } = dev.cluster();
  const memdb = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await runMemDb(t, [...line.split(' '), '--timeout', '60s'], { directory });
    t.is(code, 0, `${line}: ${stderr}`);
    return `${stdout}`;
  };
  const http = (method: string, path: string, token = manager?.token, body?: object): Promise<Response> =>
    fetch(`${manager?.url}${path}`, {
      method,
      headers: { Authorization: `Bearer ${token}`, ...(body && { 'Content-Type': 'application/json' }) },
      ...(body && { body: JSON.stringify(body) }),
    });
  const credentialsOf = (url: string): string => url.slice('memdb://'.length, url.indexOf('@'));
  const shop = JSON.parse(await memdb('app create shop --memory 2MiB --json'));
  await using db = await connect(shop.clientUrl, { timeoutMs: 60_000, connectTimeoutMs: 60_000 });
  const redis = new Redis(shop.redisUrl, { retryStrategy: () => null });
  const closed = new Promise((resolve) => redis.on('error', () => {}).on('end', resolve));
  await Promise.all([
    db.set('k', 'plain'),
    db.atomic().set('k', 'atomic'),
    db.counter('c').add(5n, { consistency: 'quorum' }),
  ]);
  const unrestricted = new Redis(dev.cluster().redisUrl ?? '');
  await unrestricted.set('shopping', 'list');
  await Promise.all([unrestricted.flushdb(), unrestricted.flushall(), memdb('redis FLUSHALL')]);
  t.is(await unrestricted.get('shopping'), null);
  unrestricted.disconnect();
  t.is(await redis.get('k'), 'atomic');
  t.is(await memdb('keys --app shop'), 'k\n');
  await memdb('backup --to backups');

  t.is((await http('POST', '/api/v1/applications', undefined, { name: 'shop', memory: '1MiB' })).status, 409);
  t.like(await (await http('PATCH', '/api/v1/applications/shop', undefined, { memory: '1MiB' })).json(), {
    limitBytes: 2 ** 20,
  });
  const logIn = async (url: string): Promise<string> => {
    const answer = await http('POST', '/api/v1/login', '', { clientKey: credentialsOf(url) });
    return ((await answer.json()) as { token: string }).token;
  };
  const token = await logIn(shop.clientUrl);
  t.is(await (await http('GET', '/v1/kv/shop:k', token)).text(), 'plain');
  t.is((await http('GET', '/v1/kv/other', token)).status, 403);
  const keyValue = createClient(KeyValue, createGrpcTransport({ baseUrl: `http://${grpc?.address}` }));
  const get = (key: string) =>
    keyValue.get({ key: Buffer.from(key) }, { headers: { Authorization: `Bearer ${token}` } });
  await t.notThrowsAsync(get('shop:k'));
  await t.throwsAsync(get('other'), { message: /has no right/ });

  const rotated = (await (await http('POST', '/api/v1/applications/shop/rotate')).json()) as {
    clientUrl: string;
    redisUrl: string;
  };
  t.like(await (await http('POST', '/api/v1/applications/shop/rotate')).json(), {
    status: 409,
    code: 'already-rotating',
  });
  for (const one of [token, await logIn(rotated.clientUrl)]) {
    const headers = { Authorization: `Bearer ${one}` };
    const once = { method: 'POST', headers: { ...headers, 'Idempotency-Key': 'http' } };
    t.regex(await (await fetch(`${manager?.url}/v1/kv/shop:sum/add`, once)).text(), /^1\s*$/);
    t.like(await keyValue.add({ key: Buffer.from('shop:sum'), idempotencyKey: 'grpc' }, { headers }), { sum: 2n });
  }

  let stored = 0;
  for (const database of [0, 1]) {
    await redis.select(database);
    while (await redis.set(`big${stored}`, 'x'.repeat(2 ** 16)).catch(({ message }) => void t.regex(message, /^OOM/)))
      stored++;
  }
  t.true(stored >= 15 && stored <= 17, `${stored}`);
  await Promise.all([db.delete('k'), db.delete('sum'), db.counter('c').delete(), redis.flushall()]);
  t.regex(await memdb('restore --from backups --app shop'), /^2 keys and 1 counter restored/);
  t.deepEqual([await db.get('k'), await db.atomic().get('k'), await db.counter('c').get()], ['plain', 'atomic', 5n]);

  await redis.client('SETNAME', 'forgotten');
  if (existsSync(executablePath)) {
    const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
    t.teardown(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(60_000);
    await page.goto(`${manager?.url}`);
    await page.getByLabel('Admin key').fill(credentialsOf(adminUrl));
    await page.keyboard.press('Enter');
    await page.getByText('shop/0').waitFor();
    await page.getByRole('link', { name: 'Applications', exact: true }).click();
    await page.getByLabel('Create an application').click();
    await page.getByLabel('Name').fill('blog');
    await page.getByLabel('Memory').fill('1');
    await page.getByRole('button', { name: 'Create', exact: true }).click();
    t.regex(await page.getByLabel('MEMDB_URL').inputValue(), /keyPrefix=blog:$/);
    await page.getByRole('button', { name: 'Close' }).click();
    await page.getByLabel('Finish rotating shop').click();
    await page.getByRole('cell', { name: 'forgotten' }).waitFor();
  } else t.log(`skipped: ${executablePath} is not installed`);

  t.regex(
    await memdb('app rotate shop --finish'),
    /has ended\nthese connections still used it.* redis +\d+s +forgotten/s,
  );
  await closed;
  const shrunk = await http('PATCH', '/api/v1/applications/shop', undefined, { databases: 1 });
  t.like(await shrunk.json(), { databases: 1 });
  t.like(JSON.parse(await memdb('app set shop --databases 1 --json')), { databases: 1, returningDatabases: undefined });

  const last = new Redis(rotated.redisUrl, { retryStrategy: () => null });
  const removed = new Promise((resolve) => last.on('error', () => {}).on('end', resolve));
  await t.throwsAsync(last.select(1), { message: /out of range/ });
  await memdb('app remove shop --yes');
  await removed;
  t.is(await memdb('keys'), '');
  t.is(await stopDev(dev), 0);
});
