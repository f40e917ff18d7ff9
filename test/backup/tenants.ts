import type { Client } from '@memdb/client';
import { sendCommands } from '@memdb/client/tools';
import { byteText, type RespValue } from '@memdb/protocol';

const shown = (reply: RespValue): unknown =>
  reply instanceof Uint8Array ? byteText(reply) : Array.isArray(reply) ? reply.map(shown) : reply;

/** Runs commands in the space with this stored key. */
async function inSpace(db: Client, space: string, ...commands: (string | number)[][]): Promise<unknown[]> {
  return (await sendCommands(db, space, commands, true, { space: true })).map(shown);
}

/** Writes `t1`, which is only a root, `t10`, which has keys of all types, and `large`, which takes several parts. All have expiries. */
export async function writeTenants(db: Client, nowMs: number, prefix = ''): Promise<void> {
  const laterMs = Math.floor(nowMs) + 3_600_000;
  await inSpace(
    db,
    `${prefix}t1`,
    ['set', 'plan', 'pro'],
    ['set', '', 'no name'],
    ['set', 'otp', '7', 'pxat', laterMs],
  );
  await inSpace(db, `${prefix}t1`, ['hset', 'owner', 'name', 'Ada'], ['memdb.expire', 'pxat', laterMs + 1]);
  await inSpace(
    db,
    `${prefix}t10`,
    ['set', 'logo', 'x'.repeat(5000)],
    ['hset', 'hash', 'a', '1', 'b', '2'],
    ['hpexpireat', 'hash', laterMs, 'fields', 1, 'b'],
    ['sadd', 'set', 'a', 'b'],
    ['zadd', 'zset', 1.5, 'a'],
    ['rpush', 'list', 'a', 'b', 'a'],
    ['pexpireat', 'list', laterMs],
    ['xadd', 'stream', '1-1', 'job', '7'],
    ['xgroup', 'create', 'stream', 'workers', '0'],
  );
  for (let at = 0; at < 2500; at += 500) {
    const some = Array.from({ length: 500 }, (_, index) => `${at + index}`);
    await inSpace(
      db,
      `${prefix}large`,
      ['mset', ...some.flatMap((one) => [`k${one}`, one])],
      ['rpush', 'log', ...some],
    );
  }
  await inSpace(db, `${prefix}large`, ['pexpireat', 'log', laterMs], ['memdb.expire', 'pxat', laterMs + 2]);
}

const READS: Record<string, string[][]> = {
  hash: [['hgetall'], ['hpexpiretime', 'fields', '2', 'a', 'b']],
  set: [['smembers']],
  zset: [['zrange', '0', '-1', 'withscores']],
  list: [['lrange', '0', '-1']],
  stream: [
    ['xrange', '-', '+'],
    ['xpending', 'workers'],
  ],
};

/** All that the spaces with these stored keys hold, read without the code of exports. */
export async function readTenants(
  db: Client,
  names: readonly string[] = ['t1', 't10', 'large'],
): Promise<Record<string, unknown>> {
  const read = async (name: string): Promise<unknown> => {
    const space = db.space(name);
    const keys: Record<string, unknown> = {};
    for (const { key, value, collection } of await Array.fromAsync(space.range())) {
      // Of the many numbered strings, none has an expiry.
      if (/^k\d/.test(key)) keys[key] = value;
      else {
        const reads = [['pexpiretime'], ...(READS[collection ?? ''] ?? [])];
        keys[key] = [value, await inSpace(db, name, ...reads.map(([command, ...rest]) => [command, key, ...rest]))];
      }
    }
    return { expiresAt: await space.expiresAt(), keys };
  };
  return Object.fromEntries(await Promise.all(names.map(async (name) => [name, await read(name)])));
}
