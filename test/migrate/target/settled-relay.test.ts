import { MemDbError } from '@memdb/client';
import test from 'ava';
import { ReplyLost, settledRelay } from '../../../src/migrate/target/settled-relay.js';

/** Relays a write whose first attempt has an unknown outcome. Returns how often it was sent, and whether its reply is lost. */
async function relayWith(resolution: string): Promise<[sent: number, isLost: boolean]> {
  let sent = 0;
  const unknown = Object.assign(new MemDbError('timeout', 'no answer'), { outcome: 'unknown', operationId: 'id' });
  const client = {
    relayCommands: () => (++sent === 1 ? Promise.reject(unknown) : Promise.resolve()),
    resolve: () => Promise.resolve(resolution),
  };
  const relay = settledRelay(client as never, () => Promise.resolve());
  const result = await relay.relayCommands(Buffer.from('key'), [], true, {}).catch((error) => error);
  return [sent, result instanceof ReplyLost];
}

test('a write of unknown outcome is sent anew only if its key rules out that it takes effect', async (t) => {
  t.deepEqual(await relayWith('not-applied'), [2, false]);
  for (const resolution of ['applied', 'unknown']) t.deepEqual(await relayWith(resolution), [1, true]);
});
