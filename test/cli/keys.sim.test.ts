import { registerKeysCommand } from '../../src/cli/commands/keys.js';
import { staged } from '../client/support/staged.js';
import { runCommand } from '../harness/simulator/actors/command-line.js';

for (const database of [0, 16])
  staged(`memdb keys --sorted lists database ${database} in order, within its bounds`, {}, async (t, stage) => {
    await stage.db.database(database).setMany(['c', 'b/2', 'a', 'b/1', 'd'].map((key) => [key, 'v']));
    const run = (words: string) =>
      runCommand(
        stage.ports,
        async () => stage.withGrants({}),
        [registerKeysCommand],
        ['keys', ...(database === 0 ? [] : ['--database', `${database}`]), ...words.split(' ')],
      );
    t.deepEqual(await run('--sorted'), { code: 0, text: 'a\nb/1\nb/2\nc\nd\n' });
    t.is((await run('--start b/2 --end d')).text, 'b/2\nc\n');
    t.is((await run('--delimiter / --reverse')).text, 'd\nc\nb/\na\n');
    t.regex((await run('--sorted --prefix b/ --long')).text, /^string .* "b\/1"\nstring .* "b\/2"\n$/);
    t.deepEqual(JSON.parse((await run('--sorted --limit 1 --json')).text), { keys: ['a'], count: 1, complete: false });
    const refused = await run('--start d --end a');
    t.true(refused.code !== 0 && refused.text.includes('start is above end'), refused.text);
  });
