import test from 'ava';
import { RealNode } from '../../../harness/support/real-node.js';
import { connectionAt } from '../../support/connection.js';

test('the HELP that an error advises lists subcommands that exist, in every kind of database', async (t) => {
  const node = await RealNode.start({});
  t.teardown(() => node.stop());
  const connection = await connectionAt(t, node);
  for (const database of [0, 16]) {
    await connection.ask(`SELECT ${database}`);
    for (const command of [
      'CLIENT',
      'COMMAND',
      'CONFIG',
      'FUNCTION',
      'MEMORY',
      'OBJECT',
      'PUBSUB',
      'SCRIPT',
      'SLOWLOG',
    ]) {
      t.is(await connection.ask(`${command} nope`), `-ERR unknown subcommand 'nope'. Try ${command} HELP.`);
      const [title, ...lines] = (await connection.ask(`${command} help`)) as string[];
      t.is(title, `+${command} <subcommand> takes one of these:`);
      const names = lines.flatMap((line) => /^\+(\S+)/.exec(line)?.[1] ?? []);
      t.true(names.length > 1 && names.includes('HELP'));
      for (const name of names) t.notRegex(`${await connection.ask(`${command} ${name}`)}`, /unknown subcommand/);
      t.regex(`${await connection.ask(`${command} HELP me`)}`, /^-ERR wrong number of arguments/);
    }
  }
});
