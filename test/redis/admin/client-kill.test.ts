import test, { type ExecutionContext } from 'ava';
import { KeyRing } from '../../../src/config/key-ring.js';
import { redisPassword } from '../../../src/redis/endpoint/password.js';
import { RealNode, until } from '../../harness/support/real-node.js';
import { TEST_KEYS } from '../../harness/support/test-keys.js';
import { type Connection, connectionAt } from '../support/connection.js';

const OTHER = { id: 'other', role: 'client', secret: new Uint8Array(32).fill(9) } as const;

async function start(t: ExecutionContext): Promise<RealNode> {
  const keys = new KeyRing([{ ...TEST_KEYS.client, role: 'client' }, { ...TEST_KEYS.node, role: 'node' }, OTHER]);
  const node = await RealNode.start({}, undefined, { keys });
  t.teardown(() => node.stop());
  return node;
}

async function addressOf(connection: Connection): Promise<string> {
  return /addr=(\S+)/.exec(`${await connection.ask('CLIENT INFO')}`)?.[1] ?? '';
}

test("CLIENT KILL closes connections of the asker's own key, and finds none of another key", async (t) => {
  const node = await start(t);
  const [killer, byAddress, byId, subscriber, rest, stranger] = await Promise.all(
    Array.from({ length: 6 }, () => connectionAt(t, node)),
  );
  await stranger.ask(`AUTH other ${redisPassword(OTHER.secret)}`);
  await subscriber.ask('SUBSCRIBE news');
  t.is(await killer.ask(`CLIENT KILL ${await addressOf(stranger)}`), '-ERR No such client');
  t.is(await killer.ask(`CLIENT KILL ID ${await stranger.ask('CLIENT ID')}`), 0);
  t.is(await killer.ask('CLIENT KILL USER other'), 0);
  t.is(await killer.ask('CLIENT KILL MAXAGE 9999'), 0);
  t.is(await killer.ask(`CLIENT KILL ${await addressOf(byAddress)}`), '+OK');
  t.is(await killer.ask(`CLIENT KILL ID ${await byId.ask('CLIENT ID')}`), 1);
  t.is(await killer.ask('CLIENT KILL TYPE pubsub'), 1);
  t.is(await rest.ask('PING'), '+PONG');
  t.is(await killer.ask('CLIENT KILL USER app'), 1);
  t.is(node.node.redis?.connections, 2);
  t.is(await killer.ask('CLIENT KILL USER app SKIPME no'), 1);
  await until(() => node.node.redis?.connections === 1);
  t.is(await stranger.ask('PING'), '+PONG');
});

test('CLIENT KILL with a malformed filter closes nothing', async (t) => {
  const node = await start(t);
  const [killer] = await Promise.all([connectionAt(t, node), connectionAt(t, node)]);
  for (const filter of ['USER app ID', 'USER app SKIPME maybe', 'USER app COLOR red'])
    t.is(await killer.ask(`CLIENT KILL ${filter}`), '-ERR syntax error');
  t.is(await killer.ask('CLIENT KILL ID 0'), '-ERR client-id should be greater than 0');
  t.is(node.node.redis?.connections, 2);
});
