import { closeSync, openSync, readFileSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { startDev, stopDev } from './dev-process.js';
import { isAlive, runMemDb, temporaryDirectory } from './memdb-process.js';

const VALUE = 'a value that stands nowhere else: '.repeat(4);

/** Flips a bit in each copy of some bytes in the memory of another process. */
function flipInMemory(pid: number, needle: Buffer): number {
  let flips = 0;
  const memory = openSync(`/proc/${pid}/mem`, 'r+');
  for (const line of readFileSync(`/proc/${pid}/maps`, 'utf8').split('\n')) {
    // Anonymous mappings only.
    const [, from = '', to = ''] = /^([0-9a-f]+)-([0-9a-f]+) rw.. \S+ \S+ 0 *$/.exec(line) ?? [];
    if (from === '') continue;
    const start = Number.parseInt(from, 16);
    const bytes = Buffer.alloc(Number.parseInt(to, 16) - start);
    const length = readMapping(memory, bytes, start);
    for (let at = bytes.indexOf(needle); at >= 0 && at < length; at = bytes.indexOf(needle, at + 1)) {
      writeSync(memory, Buffer.of((needle[20] ?? 0) ^ 2), 0, 1, start + at + 20);
      flips++;
    }
  }
  closeSync(memory);
  return flips;
}

/** Returns the bytes read: 0 if the process has unmapped the memory meanwhile. */
function readMapping(memory: number, into: Buffer, start: number): number {
  try {
    return readSync(memory, into, 0, into.length, start);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'EIO') return 0;
    throw error;
  }
}

test('a node with corrupt memory exits with 70, and memdb dev restarts it without data loss', async (t) => {
  if (process.platform !== 'linux') {
    t.log('skipped: it takes /proc');
    t.pass();
    return;
  }
  const directory = temporaryDirectory(t);
  const dev = await startDev(t, directory);
  t.is((await runMemDb(t, ['set', 'key', VALUE, '--consistency', 'all'], { directory })).code, 0);
  const [node] = dev.cluster().nodes;
  const pid = node?.pid ?? 0;
  t.true(flipInMemory(pid, Buffer.from(VALUE)) > 0);
  t.is((await runMemDb(t, ['get', 'key'], { directory })).stdout.toString(), VALUE);

  await dev.program.printed(/node1 ended itself, and is started again in 0\.5 s/);
  t.false(isAlive(pid));
  t.regex(readFileSync(join(directory, '.memdb/node1/memdb.log'), 'utf8'), /"event":"fatal".*Memory is damaged/);
  await dev.program.printed(/node1 serves again/);
  t.true(isAlive(dev.cluster().nodes[0]?.pid ?? 0));
  const read = await runMemDb(t, ['quorum-get', 'key', '--replies', 'all', '--json'], { directory });
  t.is(JSON.parse(read.stdout.toString()).responses.length, 3);
  t.is(await stopDev(dev), 0);
});
