import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { chosen } from '../choices.js';
import { attempt, type Context, type Part } from '../context.js';
import { CountingConnection, type Doors, encoded } from '../generators/burst.js';
import { startBystander } from '../generators/bystander.js';
import { keyText, randomOrder, sequentialOrder, valueText } from '../generators/key-space.js';
import { redisPassword } from '../generators/redis-opening.js';
import { commandFor, type MemdbPeer, withMemdb } from '../peers/memdb.js';
import { cpuNanoseconds } from '../usage.js';
import { atMost, rowOfFigures } from './row.js';

const CHOICES = { loads: ['time', 'growth', 'export'], databases: ['0', '16'] };
const THREE_NODES = { durability: 'sync', nodes: 3, profileDirectory: undefined } as const;
const [CONNECTIONS, DEPTH] = [6, 500];
/** Checkpoints and compaction go on for a while after the last write. */
const SETTLE_MS = 15_000;

/** The load `growth` compares restores of these multiples of the keys. */
const GROWTH = [0.4, 4];
/** The unit of CPU times in /proc. */
const TICKS_PER_SECOND = 100;

interface Timing {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly text: string;
}

export const backups: Part = {
  about:
    'an encrypted backup, the next after 1 % has changed, and a restore; growth has 0.4 and 4 times the keys in database 0, and export compares the CPU time of an export with that of a backup',
  choices: CHOICES,
  takesOther: true,
  async measure(context) {
    const { choices, keys = 5_000_000 } = context.options;
    const loads = chosen(choices, CHOICES, 'loads');
    for (const database of loads.includes('time') ? chosen(choices, CHOICES, 'databases') : [])
      await attempt(context, `backup of database ${database}`, () => measureTime(context, Number(database), keys));
    if (loads.includes('growth')) await attempt(context, 'growth of a restore', () => measureGrowth(context, keys));
    if (loads.includes('export')) await attempt(context, 'export', () => measureExport(context, keys));
  },
};

async function measureTime(context: Context, database: number, keys: number): Promise<void> {
  const { otherCheckout } = context.options;
  const own = await measureDatabase(context, database, keys);
  if (otherCheckout === undefined) return;
  const other = await measureDatabase(context, database, keys, otherCheckout);
  const ratio = (figure: 'seconds' | 'cpuSeconds'): string => (own[figure] / other[figure]).toFixed(2);
  context.notes.push(
    `the restore of database ${database} takes ${ratio('seconds')} × the time of the other MemDB, and its command ${ratio('cpuSeconds')} × the CPU time`,
  );
}

async function measureGrowth(context: Context, usualKeys: number): Promise<void> {
  const sizes = GROWTH.map((factor) => Math.ceil(factor * usualKeys));
  const micros: number[] = [];
  for (const keys of sizes) micros.push((1e6 * (await measureDatabase(context, 0, keys)).cpuSeconds) / keys);
  const [few, many] = sizes.map((keys, at) => `${micros[at].toFixed(1)} µs at ${keys} keys`);
  context.notes.push(
    `the CPU time of a restore for a key is ${few} and ${many}: ${(micros[1] / micros[0]).toFixed(2)} ×`,
  );
}

/** The CPU time of the command and the nodes together. */
async function measureExport(context: Context, keys: number): Promise<void> {
  const { children } = context;
  await withMemdb(children, THREE_NODES, async (memdb) => {
    await setKeys(doorsOf(memdb), 0, sequentialOrder(0, keys), 0);
    await sleep(SETTLE_MS);
    const cpuForKey = async (...words: string[]): Promise<number> => {
      const before = cpuNanoseconds(memdb.pids);
      // The last line of `times` has the user and system time of the shell's children.
      const script = ['-c', '"$@" >/dev/null && times', '-', ...commandFor(undefined, undefined), ...words];
      const child = children.start(words[0], 'bash', script, { env: { MEMDB_URL: memdb.url } });
      const { code, stdout } = await child.ended;
      if (code !== 0) throw new Error(child.tail());
      const times = [...`${stdout}`.matchAll(/(\d+)m([\d.]+)s/g)].slice(-2);
      const seconds = times.reduce((sum, [, minutes, rest]) => sum + 60 * Number(minutes) + Number(rest), 0);
      return (1e9 * seconds + cpuNanoseconds(memdb.pids) - before) / keys;
    };
    const backup = await cpuForKey('backup', '--to', join(children.makeDirectory('backup'), 'target'));
    const title = 'CPU for a key of an export';
    context.rows.push(rowOfFigures(title, 'nanoseconds', 'of a backup', await cpuForKey('export'), backup, atMost(3)));
  });
}

/** Returns the figures of the restore. Nodes and commands are those of `checkout`, or else of this one. */
async function measureDatabase(context: Context, database: number, keys: number, checkout?: string): Promise<Timing> {
  const { children, progress } = context;
  const nodes = { ...THREE_NODES, checkout };
  const directory = children.makeDirectory('backup');
  const [target, identityFile] = [join(directory, 'target'), join(directory, 'key.txt')];
  const identity = await generateIdentity();
  await writeFile(identityFile, identity);
  const backup = ['backup', '--to', target, '--keep', '2', '--encrypt-to', await identityToRecipient(identity)];
  const note = (title: string, text: string): void => {
    const line = `${checkout === undefined ? '' : 'the other MemDB, '}${keys} keys in database ${database}, ${title}: ${text}`;
    progress(line);
    context.notes.push(line);
  };
  await withMemdb(children, nodes, async (memdb) => {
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
      const figures = await timed(context, memdb, checkout, backup);
      const added = bytesIn(target) - stored;
      stored += added;
      note(title, `${figures.text} (${idleMs.toFixed(1)} ms before), ${(added / 2 ** 20).toFixed(1)} MiB stored`);
    }
  });
  return withMemdb(children, nodes, async (memdb) => {
    const restore = ['restore', '--from', target, '--identity', identityFile, '--database', `${database}`];
    const figures = await timed(context, memdb, checkout, restore, `${keys} keys restored`);
    note('restore', figures.text);
    rmSync(target, { recursive: true });
    return figures;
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
async function timed(
  { children }: Context,
  memdb: MemdbPeer,
  checkout: string | undefined,
  words: readonly string[],
  says = '',
): Promise<Timing> {
  const stop = await startBystander(doorsOf(memdb));
  const [command, ...first] = commandFor(undefined, checkout);
  const startMs = performance.now();
  const child = children.start(words[0], command, [...first, ...words], { env: { MEMDB_URL: memdb.url } });
  let [peakKiB, cpuSeconds] = [0, 0];
  const sampling = setInterval(() => {
    peakKiB = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1] ?? peakKiB);
    const [user, system] = readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ')[1].split(' ').slice(11);
    cpuSeconds = (Number(user) + Number(system)) / TICKS_PER_SECOND;
  }, 20);
  await child.ended;
  clearInterval(sampling);
  const seconds = (performance.now() - startMs) / 1000;
  const { p99Ms, errors } = await stop();
  if (child.process.exitCode !== 0 || !child.tail().includes(says)) throw new Error(child.tail());
  const text = `${seconds.toFixed(1)} s, ${cpuSeconds.toFixed(1)} s of CPU, ${Math.round(peakKiB / 1024)} MiB at the peak, a client had ${errors} errors and a p99 of ${p99Ms.toFixed(1)} ms`;
  return { seconds, cpuSeconds, text };
}

function bytesIn(directory: string): number {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0);
}
