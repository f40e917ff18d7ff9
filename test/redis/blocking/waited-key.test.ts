import { CollectionType } from '@memdb/protocol';
import test from 'ava';
import { BlockedClient } from '../../../src/redis/blocking/blocked-client.js';
import { WaitedKey } from '../../../src/redis/blocking/waited-key.js';

test('a push for a long line of waiters visits each of them once, and not once for every pop', (t) => {
  const WAITERS = 1000;
  const key = new WaitedKey({ turn: { nowMs: 0 } } as never, ['queue'], 1, CollectionType.list);
  let visits = 0;
  class CountedClient extends BlockedClient {
    override wake(waited: WaitedKey): boolean {
      visits++;
      return super.wake(waited);
    }
  }
  const options = { keys: new Map([[key, 'queue']]), tries: 'each', takesTurns: false, onEnd: () => {} };
  const clients = Array.from({ length: WAITERS }, () => new CountedClient(options as never));
  for (const client of clients) t.is([...client.keysToTry()].length, 1);
  key.onMessage('queue');
  for (const [at, client] of clients.entries()) {
    t.false(client.keysToTry().next().done, 'it was woken');
    client.onPopped('queue', WAITERS - 1 - at);
    client.end();
  }
  t.is(visits, WAITERS);
});
