import test from 'ava';
import type { CommandContext } from '../../src/redis/commands/core/command-context.js';
import { SCRIPT_COMMANDS } from '../../src/redis/commands/server/script-commands.js';
import { LOADED_BYTES_MAX } from '../../src/redis/lua/loaded-scripts.js';
import { Connection } from './support/connection.js';
import { localCommands } from './support/local-commands.js';
import { startNodeClient } from './support/node-client.js';

const MiB = 2 ** 20;
const largeScripts = (count: number): string[] => Array.from({ length: count }, (_, at) => `--${at}`.padEnd(MiB, 'x'));

test('a loaded script outlasts any EVALs, until SCRIPT FLUSH', async (t) => {
  const redis = new Connection(await startNodeClient(t));
  const sha = await redis.ask(['script', 'load', 'return 7']);
  // These are cached, and then refused for their number of keys.
  await redis.ask(...largeScripts(17).map((source) => ['eval', source, '2', 'k']));
  t.is(await redis.ask(`evalsha ${sha} 0`), 7);
  t.regex(`${await redis.ask('script flush', `evalsha ${sha} 0`)}`, /^-NOSCRIPT/);
});

test('a script that waits for its compilation outlasts the EVALs of that time, but no SCRIPT FLUSH', async (t) => {
  const { scripts } = localCommands();
  const command = SCRIPT_COMMANDS.find(({ name }) => name === 'script');
  const isKept = async (source: string, meanwhile: () => unknown): Promise<boolean> => {
    const context = { local: { scripts, runHere: async () => void meanwhile() } } as unknown as CommandContext;
    return scripts.find(String(await command?.serve?.(['load', source], context))) !== undefined;
  };
  t.true(await isKept('return 1', () => largeScripts(17).map((source) => scripts.add(source))));
  t.false(await isKept('return 2', () => scripts.forgetAll()));
});

test('an application that loads too many scripts loses only its own, and none that another has loaded too', (t) => {
  const { scripts } = localCommands();
  const load = (source: string, owner: string): string => {
    const script = scripts.add(source);
    scripts.keep(script, owner);
    return script.sha;
  };
  const first = [
    load('return 1', 'shop'),
    load('return 2', 'blog'),
    load('return 2', 'shop'),
    load('return 3', 'blog'),
  ];
  for (const source of largeScripts(LOADED_BYTES_MAX / MiB)) load(source, 'blog');
  t.deepEqual(
    first.map((sha) => scripts.find(sha) !== undefined),
    [true, true, true, false],
  );
});
