import test from 'ava';
import { names, type SmallCluster, smallCluster } from '../harness/support/small-cluster.js';

const KEYS_THAT_FIT = 200;

/** Sends the commands for each key, 50 keys at a time, and returns the replies that are errors. */
async function errorsOf(
  { send }: SmallCluster,
  keys: string[],
  commandsOf: (key: string) => string[][],
): Promise<string[]> {
  const errors: string[] = [];
  for (let at = 0; at < keys.length; at += 50)
    errors.push(...(await send(keys.slice(at, at + 50).flatMap(commandsOf))).filter((reply) => reply.startsWith('-')));
  return errors;
}

test('lru evicts the serial keys of a cache that deletes and refills, and spares the values of serial commands', async (t) => {
  const cluster = smallCluster(1, { eviction: 'lru', entriesMax: KEYS_THAT_FIT });
  await cluster.send([
    ['SET', 'lock', 'mine', 'NX'],
    ['INCR', 'visits'],
    ['SET', 'overwritten', '1', 'NX'],
    ['SET', 'overwritten', '2'],
  ]);
  const keys = names('page', 3 * KEYS_THAT_FIT);
  const refill = (key: string): string[][] => [
    ['SET', key, 'old'],
    ['DEL', key],
    ['SET', key, 'new'],
  ];
  t.deepEqual(await errorsOf(cluster, keys, refill), []);
  t.true((await cluster.present(keys.slice(0, 200))) < 100);
  t.is(await cluster.present(['lock', 'visits', 'overwritten']), 3);
});
