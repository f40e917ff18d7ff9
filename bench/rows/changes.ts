import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { type Client, connect, type Space } from '@memdb/client';
import { type Context, type Part, partOfLoads } from '../context.js';
import { type Caller, inTurns, roundsOf } from '../generators/callers.js';
import { PATIENT, withCluster } from '../peers/cluster-client.js';
import { spread } from '../statistics.js';
import { atMost, rowOfCpu, rowOfFigures } from './row.js';

const CHANGES = 400;
const keyAt = (at: number): string => `ticket:${`${at}`.padStart(7, '0')}`;

export const changes: Part = {
  ...partOfLoads('a small change in a small and a large space: its bytes, CPU time and delay', { sizes: measureSizes }),
  takesOther: false,
};

async function filled(db: Client, keys: number): Promise<Space> {
  const space = db.space(`tenant:${keys}`);
  const partAt = (part: number) =>
    Array.from({ length: Math.min(keys, 500) }, (_, at) => [keyAt(500 * part + at), 'the first value'] as const);
  await inTurns(Math.ceil(keys / 500), (part) => space.setMany(partAt(part)), 2);
  return space;
}

/** The calls for the one change after a token. */
async function oneChangeOf(space: Space, pids: readonly number[]): Promise<Caller> {
  let since: string | undefined;
  for await (const { token } of space.changes({ values: false })) since = token;
  await space.set(keyAt(50), 'changed');
  return { pids, call: () => Array.fromAsync(space.changes({ since })) };
}

/** Changes one key after the other, while a client of its own watches. */
async function watched(url: string, storeOf: (db: Client) => Client | Space, writer: Client, keys: number) {
  const sockets: Socket[] = [];
  const collect = (message: unknown) => sockets.push((message as { socket: Socket }).socket);
  subscribe('net.client.socket', collect);
  await using db = await connect(url, PATIENT);
  await using watch = storeOf(db).watch({ prefix: 'ticket:' });
  while ((await watch.next()).value?.kind !== 'synced');
  const received = (): number => sockets.reduce((sum, { bytesRead }) => sum + bytesRead, 0);
  const [before, delaysMs] = [received(), [] as number[]];
  for (let at = 0; at < CHANGES; at++) {
    const beganMs = performance.now();
    const event = watch.next().then(() => delaysMs.push(performance.now() - beganMs));
    await Promise.all([storeOf(writer).set(keyAt((at * 7919) % keys), `change ${at}`), event]);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  unsubscribe('net.client.socket', collect);
  return { bytes: (received() - before) / CHANGES, delayMs: spread(delaysMs).median };
}

function measureSizes(context: Context): Promise<void> {
  const large = context.options.keys ?? 1_000_000;
  return withCluster(context, 'changes', async (db, { pids, url }) => {
    const sides = [await oneChangeOf(await filled(db, large), pids), await oneChangeOf(await filled(db, 100), pids)];
    const [memdb, peer] = await roundsOf(context, sides, 16);
    const among = (keys: number): string => `among ${keys.toLocaleString('en')} keys`;
    context.rows.push(
      rowOfCpu(`CPU time of changes for one change ${among(large)}`, among(100), { memdb, peer }, atMost(3)),
    );
    await filled(db, 10_000);
    const plain = await watched(url, (client) => client, db, 100);
    for (const keys of [10_000, large]) {
      const { bytes, delayMs } = await watched(url, (client) => client.space(`tenant:${keys}`), db, keys);
      context.rows.push(
        rowOfFigures(
          `what a watcher gets for a change ${among(keys)}`,
          'bytes/key',
          'its target',
          bytes,
          500,
          atMost(1),
        ),
        rowOfFigures(
          `from a write to its event ${among(keys)}, p50`,
          'milliseconds',
          'a plain key',
          delayMs,
          plain.delayMs,
          atMost(1.5),
        ),
      );
    }
  });
}
