import test from 'ava';
import { Subscription } from '../../../src/migrate/follow/notification-link.js';
import { ScanFollower } from '../../../src/migrate/follow/scan-follower.js';
import { Selection } from '../../../src/migrate/selection.js';
import { RedisConnection } from '../../../src/migrate/source/redis-connection.js';
import { FAKE_ADDRESS, fakeSource } from './fake-source.js';

const REPLIES: Readonly<Record<string, string>> = {
  scan: '*2\r\n$1\r\n0\r\n*1\r\n$1\r\nk\r\n',
  strlen: ':3\r\n',
  pttl: ':-1\r\n',
  pexpiretime: ':-1\r\n',
  function: '*0\r\n',
};

test('a key that is written while the follower reads it is read again', async (t) => {
  const subscription = new Subscription('');
  let value = 'old';
  const ports = fakeSource(([name]) => {
    if (name !== 'get') return REPLIES[name] ?? `-ERR unknown command '${name}'\r\n`;
    const reply = `$3\r\n${value}\r\n`;
    if (value === 'old') subscription.onChanged('\0k');
    value = 'new';
    return reply;
  });
  const stored: string[] = [];
  const keys = {
    options: { selection: new Selection({ source: 0, database: 0 }), nowMs: ports.nowMs },
    counts: { keys: 0, writes: 0 },
    target: { settle: () => {} },
    libraries: { remove: () => {} },
    ownerOf: () => {},
    store: ({ entry }: { entry: { value: Uint8Array } }) => stored.push(`${Buffer.from(entry.value)}`),
    remove: () => {},
  };
  const redis = await RedisConnection.open(FAKE_ADDRESS, ports);
  const follower = new ScanFollower({ subscription } as never, subscription, redis, keys as never);
  while (!follower.isCopied) if (!(await follower.copy())) t.fail('the link has failed');
  await follower.advance(undefined);
  t.deepEqual(stored, ['old', 'new']);
});
