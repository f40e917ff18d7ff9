import test, { type ExecutionContext } from 'ava';
import { KeyRing } from '../../../src/config/key-ring.js';
import { Rights } from '../../../src/model/rights.js';
import { redisPassword } from '../../../src/redis/endpoint/password.js';
import { RealNode } from '../../harness/support/real-node.js';
import { TEST_KEYS } from '../../harness/support/test-keys.js';
import { freePorts } from '../../system/e2e/free-ports.js';
import { type Connection, connectionsAt } from '../support/connection.js';

const SHOP = {
  id: 'shop',
  role: 'client',
  secret: new Uint8Array(32).fill(9),
  rights: Rights.of('shop', { write: ['shop:'] }),
} as const;

/** At each of three nodes, a connection of the key that may do everything, and one of a restricted key. */
async function start(t: ExecutionContext): Promise<{ readonly apps: Connection[]; readonly shops: Connection[] }> {
  const keys = new KeyRing([{ ...TEST_KEYS.client, role: 'client' }, { ...TEST_KEYS.node, role: 'node' }, SHOP]);
  const first = await freePorts(t, 3);
  const seeds = [0, 1, 2].map((at) => ({ host: '127.0.0.1', port: first + at }));
  const nodes = await Promise.all(seeds.map(({ port }) => RealNode.start({}, undefined, { port, seeds, keys })));
  for (const node of nodes) t.teardown(() => node.stop());
  const [apps, shops] = [await connectionsAt(t, nodes), await connectionsAt(t, nodes)];
  for (const shop of shops) await shop.ask(`AUTH shop ${redisPassword(SHOP.secret)}`);
  for (const app of apps) await app.askUntil('CLIENT LIST', /^(?:.*\n){6}$/);
  return { apps, shops };
}

async function usersListedBy(connection: Connection, filter = ''): Promise<string> {
  const list = `${await connection.ask(`CLIENT LIST ${filter}`.trim())}`;
  return [...list.matchAll(/user=(\S+)/g)]
    .map(([, user]) => user)
    .sort()
    .join(' ');
}

test('CLIENT LIST and CLIENT KILL reach all nodes, within the rights of the asking key', async (t) => {
  const { apps, shops } = await start(t);
  t.is(await usersListedBy(apps[0]), 'app app app shop shop shop');
  t.is(await usersListedBy(shops[0]), 'shop shop shop');
  const [appId, shopId] = [await apps[2].ask('CLIENT ID'), await shops[1].ask('CLIENT ID')];
  t.is(await usersListedBy(apps[0], `ID ${appId} ${shopId}`), 'app shop');
  t.is(await usersListedBy(shops[0], `ID ${appId} ${shopId}`), 'shop');
  t.is(await shops[0].ask(`CLIENT KILL ID ${appId}`), 0);
  const address = /addr=(\S+)/.exec(`${await apps[2].ask('CLIENT INFO')}`)?.[1];
  t.is(await apps[0].ask(`CLIENT KILL ${address}`), '+OK');
  t.is(await shops[0].ask('CLIENT KILL TYPE normal SKIPME no'), 3);
  await Promise.all([apps[2], ...shops].map(({ raw }) => raw.closed));
  t.is(await usersListedBy(apps[1]), 'app app');
});

test('a question or an answer that is too long is an error, and breaks no link', async (t) => {
  const { apps } = await start(t);
  t.regex(`${await apps[0].ask(['CLIENT', 'KILL', 'x'.repeat(2 ** 20)])}`, /^-ERR the arguments .* exceed 1 MiB/);
  await apps[1].ask(['CLIENT', 'SETNAME', 'x'.repeat(2 ** 25)]);
  await apps[0].askUntil('CLIENT LIST', /^-ERR the answer of another node exceeds 32 MiB/);
  await apps[1].ask('CLIENT SETNAME short');
  await apps[0].askUntil('CLIENT LIST', /name=short/);
});
