import { readdirSync, readFileSync, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { logTail } from '../children.js';
import { chosen } from '../choices.js';
import { attempt, type Context, type Part } from '../context.js';
import { CountingConnection, type Doors, encoded } from '../generators/burst.js';
import { startBystander } from '../generators/bystander.js';
import { keyText, randomOrder, sequentialOrder, valueText } from '../generators/key-space.js';
import { redisPassword } from '../generators/redis-opening.js';
import { commandFor, type MemdbPeer, withMemdb } from '../peers/memdb.js';

const CHOICES = { databases: ['0', '16'] };
const THREE_NODES = { durability: 'sync', nodes: 3, profileDirectory: undefined } as const;
const [CONNECTIONS, DEPTH] = [6, 500];
/** Checkpoints and compaction go on for a while after the last write. */
const SETTLE_MS = 15_000;

export const backups: Part = {
  about: 'an encrypted backup, the next after 1 % has changed, and a restore',
  choices: CHOICES,
  async measure(context) {
    for (const database of chosen(context.options.choices, CHOICES, 'databases'))
      await attempt(context, `backup of database ${database}`, () => measureDatabase(context, Number(database)));
  },
};

async function measureDatabase(context: Context, database: number): Promise<void> {
  const { children, progress } = context;
  const { keys = 5_000_000 } = context.options;
  const directory = children.makeDirectory('backup');
  const [target, identityFile] = [join(directory, 'target'), join(directory, 'key.txt')];
  const identity = await generateIdentity();
  await writeFile(identityFile, identity);
  const backup = ['backup', '--to', target, '--keep', '2', '--encrypt-to', await identityToRecipient(identity)];
  const note = (title: string, text: string): void => {
    const line = `${keys} keys in database ${database}, ${title}: ${text}`;
    progress(line);
    context.notes.push(line);
  };
  await withMemdb(children, THREE_NODES, async (memdb) => {
    let stored = 0;
    for (const [title, order, shift] of [
      ['first backup', sequentialOrder(0, keys), 0],
      ['backup after 1 % has changed', randomOrder(Math.ceil(keys / 100), keys, 1), 1],
    ] as const) {
      await setKeys(doorsOf(memdb), database, order, shift);
      await sleep(SETTLE_MS);
      const stop = await startBystander(doorsOf(memdb));
      await sleep(3000);
      const idleMs = (await stop()).p99Ms;
      const figures = await timed(context, memdb, backup);
      const added = bytesIn(target) - stored;
      stored += added;
      note(title, `${figures} (${idleMs.toFixed(1)} ms before), ${(added / 2 ** 20).toFixed(1)} MiB stored`);
    }
  });
  await withMemdb(children, THREE_NODES, async (memdb) => {
    const restore = ['restore', '--from', target, '--identity', identityFile, '--database', `${database}`];
    note('restore', await timed(context, memdb, restore, `${keys} keys restored`));
  });
}

function doorsOf({ redisPorts, credentials }: MemdbPeer): Doors {
  return { ports: redisPorts, password: redisPassword(credentials) };
}

async function setKeys(doors: Doors, database: number, order: Uint32Array, shift: number): Promise<void> {
  let next = 0;
  let failure: string | undefined;
  const load = async (_: unknown, index: number): Promise<void> => {
    const connection = await CountingConnection.open(doors, index, database, (text) => {
      failure ??= text;
    });
    while (next < order.length && failure === undefined) {
      const keys = [...order.subarray(next, next + DEPTH)];
      next += DEPTH;
      await connection.send(keys.map((key) => encoded('SET', keyText(key), valueText(key + shift))));
    }
    connection.close();
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, load));
  if (failure !== undefined) throw new Error(`a write has failed: ${failure}`);
}

/** Runs a command beside a light client. Describes its time and peak memory, and what the client felt. */
async function timed({ children }: Context, memdb: MemdbPeer, words: readonly string[], says = ''): Promise<string> {
  const stop = await startBystander(doorsOf(memdb));
  const [command, ...first] = commandFor(undefined);
  const startMs = performance.now();
  const child = children.start(words[0], command, [...first, ...words], { env: { MEMDB_URL: memdb.url } });
  let peakKiB = 0;
  const sampling = setInterval(() => {
    peakKiB = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1] ?? peakKiB);
  }, 20);
  await child.ended;
  clearInterval(sampling);
  const seconds = (performance.now() - startMs) / 1000;
  const { p99Ms, errors } = await stop();
  if (child.process.exitCode !== 0 || !logTail(child).includes(says)) throw new Error(logTail(child));
  return `${seconds.toFixed(1)} s, ${Math.round(peakKiB / 1024)} MiB at the peak, a client had ${errors} errors and a p99 of ${p99Ms.toFixed(1)} ms`;
}

function bytesIn(directory: string): number {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0);
}
