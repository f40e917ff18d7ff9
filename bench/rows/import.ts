import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Children, logTail } from '../children.js';
import { type Context, profileFolder, skip } from '../context.js';
import { keyText, valueText } from '../generators/key-space.js';
import { commandFor, withMemdb } from '../peers/memdb.js';
import { startReplicatedValkey, startValkey, VALKEY_INSTALL, valkeyVersion } from '../peers/redis.js';
import { atLeast, rowOfFigures } from './row.js';

const KEYS = 1_000_000;

/** A million keys of 200 bytes enter three nodes by `memdb import`, beside `valkey-cli --pipe` into the durable Valkey. */
export async function importRows(context: Context): Promise<void> {
  const { children, progress, rows } = context;
  if (valkeyVersion() === undefined) return skip(context, 'valkey-server', VALKEY_INSTALL);
  const directory = children.makeDirectory('import');
  const [commands, file] = [join(directory, 'commands'), join(directory, 'dump.rdb')];
  const set = (index: number): string =>
    `*3\r\n$3\r\nSET\r\n$16\r\n${keyText(index)}\r\n$200\r\n${valueText(index).repeat(2)}\r\n`;
  writeFileSync(commands, Array.from({ length: KEYS }, (_, index) => set(index)).join(''));
  const pipeInto = (port: number): Promise<number> =>
    rateOf(children, 'sh', ['-c', `valkey-cli -p ${port} --pipe <"$0"`, commands]);

  progress('a million keys for valkey-cli --pipe');
  const durable = await startReplicatedValkey(children);
  const theirs = await pipeInto(durable.ports[0]);
  await durable.stop();
  const source = await startValkey(children, 'none');
  await pipeInto(source.ports[0]);
  await rateOf(children, 'valkey-cli', ['-p', `${source.ports[0]}`, '--rdb', file]);
  for (const [name, words] of [
    ['an RDB file', [file]],
    ['a running Valkey', ['--from', `redis://127.0.0.1:${source.ports[0]}`]],
  ] as const) {
    for (const database of [0, 16]) {
      const title = `import of ${name} into database ${database}`;
      progress(title);
      const profileDirectory = profileFolder(context, title);
      const ours = await withMemdb(children, { durability: 'sync', nodes: 3, profileDirectory }, ({ url }) => {
        const [command, ...first] = commandFor(profileDirectory);
        return rateOf(children, command, [...first, 'import', ...words, '--database', `${database}`], {
          MEMDB_URL: url,
        });
      });
      rows.push(rowOfFigures(title, 'ops/s', 'valkey-cli --pipe', ours, theirs, { target: atLeast(0.5) }));
    }
  }
  await source.stop();
}

/** The keys a second of a program that handles all of them. */
async function rateOf(
  children: Children,
  command: string,
  args: readonly string[],
  env: Record<string, string> = {},
): Promise<number> {
  const startMs = performance.now();
  const child = children.start('import', command, args, { env });
  await child.ended;
  if (child.process.exitCode !== 0) throw new Error(`${command} has failed: ${logTail(child)}`);
  return (1000 * KEYS) / (performance.now() - startMs);
}
