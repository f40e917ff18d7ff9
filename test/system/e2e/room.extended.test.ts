import { existsSync } from 'node:fs';
import { connect } from '@memdb/client';
import test from 'ava';
import { Redis } from 'ioredis';
import { chromium } from 'playwright-core';
import { partitionOfDatabase } from '../../../src/cluster/epochs/application-weights.js';
import { isReplicaOf } from '../../../src/cluster/epochs/epoch-roles.js';
import { startDev, stopDev } from './dev-process.js';
import { freePorts } from './free-ports.js';
import { temporaryDirectory } from './memdb-process.js';

const executablePath = '/usr/bin/chromium';

test('a hundred applications work on six nodes, and the dashboard spreads those that have grown', async (t) => {
  const dev = await startDev(t, temporaryDirectory(t), {
    port: await freePorts(t, 6),
    words: ['--nodes', '6'],
    environment: { MEMDB_LIMITS_REQUEST_TIMEOUT: '30s' },
  });
  const { manager, adminUrl } = dev.cluster();
  const http = async <Answer>(method: string, path: string, body?: object): Promise<Answer> => {
    const answer = await fetch(`${manager?.url}/api/v1${path}`, {
      method,
      headers: { Authorization: `Bearer ${manager?.token}`, ...(body && { 'Content-Type': 'application/json' }) },
      ...(body && { body: JSON.stringify(body) }),
    });
    if (!answer.ok) throw new Error(`${method} ${path}: ${await answer.text()}`);
    return (await answer.json()) as Answer;
  };
  const programs = new Map<string, Redis>();
  for (let at = 0; at < 100; at++) {
    const name = `app${at}`;
    const { redisUrl } = await http<{ redisUrl: string }>('POST', '/applications', {
      name,
      memory: '1MiB',
      databases: 2,
    });
    const redis = new Redis(redisUrl);
    t.teardown(() => redis.disconnect());
    await Promise.all([redis.select(1), redis.set(name, 1), redis.select(0), redis.set(name, 0)]);
    programs.set(name, redis);
  }

  await using admin = await connect(adminUrl, { role: 'admin', timeoutMs: 60_000, connectTimeoutMs: 60_000 });
  const { applications } = await http<{ applications: { name: string; firstDatabase: number }[] }>(
    'GET',
    '/applications',
  );
  const onFirstNode = async (among: typeof applications): Promise<typeof applications> => {
    const topology = await admin.admin.topology();
    return among.filter(({ firstDatabase }) => isReplicaOf(topology, 1, partitionOfDatabase(topology, firstDatabase)));
  };
  const grown = (await onFirstNode(applications)).slice(0, 4);
  for (const { name } of grown) await http('PATCH', `/applications/${name}`, { memory: '1GiB' });
  if (existsSync(executablePath)) {
    const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
    t.teardown(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(60_000);
    await page.goto(`${manager?.url}`);
    await page.getByLabel('Admin key').fill(adminUrl.slice('memdb://'.length, adminUrl.indexOf('@')));
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Rebalance' }).click();
    await page.getByText('replicas of partitions move').waitFor();
    await page.getByRole('dialog').getByRole('button', { name: 'Rebalance' }).click();
    while ((await onFirstNode(grown)).length !== 2) await page.waitForTimeout(200);
    await page.getByText('spreads the applications evenly').waitFor({ state: 'detached' });
  } else t.log(`skipped: ${executablePath} is not installed`);

  for (const [name, redis] of programs) {
    t.deepEqual(await Promise.all([redis.keys('*'), redis.select(1), redis.keys('*')]), [[name], 'OK', [name]]);
    redis.disconnect();
  }
  t.is(await stopDev(dev), 0);
});
