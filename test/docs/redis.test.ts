import { readFileSync } from 'node:fs';
import test from 'ava';
import { COMMANDS } from '../../src/redis/commands/table.js';

test('docs/reference/redis.md names every command', (t) => {
  const text = readFileSync(new URL('../../../docs/reference/redis.md', import.meta.url), 'utf8');
  const [, commands = ''] = text.split('\n## Commands\n');
  const missing = COMMANDS.map(({ name }) => name).filter((name) => !commands.includes(`\`${name.toUpperCase()}\``));
  t.deepEqual(missing, []);
});
