import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Children } from '../children.js';
import { type Context, type Part, profileFolder } from '../context.js';
import { keyText, valueText } from '../generators/key-space.js';
import { commandFor, withMemdb } from '../peers/memdb.js';
import { startReplicatedValkey, startValkey } from '../peers/valkey.js';
import { atLeast, rowOfFigures } from './row.js';

export const imports: Part = { about: 'memdb import beside valkey-cli --pipe', measure: importRows };

/** A million keys of 200 bytes enter three nodes by `memdb import`, beside `valkey-cli --pipe` into the durable Valkey. */
async function importRows(context: Context): Promise<void> {
  const { children, progress, rows } = context;
  const { keys = 1_000_000 } = context.options;
  const directory = children.makeDirectory('import');
  const [commands, file] = [join(directory, 'commands'), join(directory, 'dump.rdb')];
  const set = (index: number): string =>
    `*3\r\n$3\r\nSET\r\n$16\r\n${keyText(index)}\r\n$200\r\n${valueText(index).repeat(2)}\r\n`;
  writeFileSync(commands, Array.from({ length: keys }, (_, index) => set(index)).join(''));
  const pipeInto = (port: number): Promise<number> =>
    secondsOf(children, 'sh', ['-c', `valkey-cli -p ${port} --pipe <"$0"`, commands]);

  progress('valkey-cli --pipe');
  const durable = await startReplicatedValkey(children);
  const theirs = await pipeInto(durable.ports[0]);
  await durable.stop();
  const source = await startValkey(children, 'none');
  await pipeInto(source.ports[0]);
  await secondsOf(children, 'valkey-cli', ['-p', `${source.ports[0]}`, '--rdb', file]);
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
        return secondsOf(children, command, [...first, 'import', ...words, '--database', `${database}`], {
          MEMDB_URL: url,
        });
      });
      rows.push(rowOfFigures(title, 'ops/s', 'valkey-cli --pipe', keys / ours, keys / theirs, atLeast(0.5)));
    }
  }
  await source.stop();
}

/** Runs a program to its end. */
async function secondsOf(
  children: Children,
  command: string,
  args: readonly string[],
  env: Record<string, string> = {},
): Promise<number> {
  const startMs = performance.now();
  const child = children.start('import', command, args, { env });
  await child.ended;
  if (child.process.exitCode !== 0) throw new Error(`${command} has failed: ${child.tail()}`);
  return (performance.now() - startMs) / 1000;
}
