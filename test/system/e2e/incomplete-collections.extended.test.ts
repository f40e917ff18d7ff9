import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@memdb/client';
import test from 'ava';
import { KeyCommands } from '../../../src/migrate/target/key-commands.js';
import { withoutOrigin } from '../../harness/support/export-text.js';
import { linesOf, startNode } from './node-with-cli.js';

test('import stores no collection that lacks a part, and the last line of a key wins whatever its type', async (t) => {
  const { run } = await startNode(t);
  const lines = [
    '{"key":"cut","value":"stays"}',
    '{"key":"cut","type":"list","part":1,"more":true,"elements":["a"]}',
    '{"key":"cut","type":"list","part":3,"more":false,"elements":["c"]}',
    '{"key":"set","value":"first"}',
    '{"key":"set","type":"set","elements":["last"]}',
    '{"key":"string","type":"set","elements":["first"]}',
    '{"key":"string","value":"last"}',
    '{"key":"old","type":"set","part":1,"more":true,"elements":["a"],"expiresAt":"2001-01-01T00:00:00Z"}',
    '{"key":"old","type":"set","part":2,"elements":["b"],"expiresAt":"2001-01-01T00:00:00Z"}',
    '{"key":"end","type":"list","part":1,"more":true,"elements":["a"]}',
  ];
  const { code, stdout, stderr } = await run(['import', '-'], lines.join('\n'));
  t.deepEqual([code, stdout], [1, '5 keys stored; 1 had expired; 3 refused\n']);
  t.regex(stderr, /line 2: the list "cut" is not stored: its part 2 is missing/);
  t.deepEqual(linesOf(withoutOrigin((await run(['export'])).stdout)).sort(), [lines[0], lines[4], lines[6]]);
});

test('pages are no damage, and a collection that has lost one is named by salvage and left out by restore', async (t) => {
  const [from, to] = await Promise.all([startNode(t), startNode(t)]);
  const db = await connect(from.node.url);
  const commands = new KeyCommands(db, 10_000);
  await commands.write(Buffer.from('torn'), [['rpush', 'first', 'to be lost'.padEnd(1000, '.')]]);
  await commands.write(Buffer.from('whole'), [['rpush', 'x'.repeat(1000)]]);
  await db.close();
  from.process.signal('SIGTERM');
  await from.process.ended;
  const data = join(from.node.directory, 'data');
  const log = join(data, 'log');
  const files = readdirSync(log).map((name) => join(log, name));
  const [file] = files.filter((path) => path.endsWith('.seg') && readFileSync(path).includes('to be lost'));
  const dump = await from.run(['log', 'dump', file]);
  t.is(dump.code, 0);
  t.regex(dump.stdout, / page +1\/\d+\/\d+ \(1002 bytes, 0 children\)\n.* "torn" = \(list, 1009 bytes\)\n/s);

  const content = readFileSync(file);
  content[content.indexOf('to be lost')] ^= 1;
  writeFileSync(file, content);
  const salvaged = join(from.node.directory, 'salvaged');
  const { stdout } = await from.run(['salvage', '--from', data, '--to', salvaged, '--json']);
  t.deepEqual(JSON.parse(stdout).torn, [{ key: 'torn' }]);
  const restored = await to.run(['restore', '--from', salvaged]);
  t.is(restored.code, 1);
  t.regex(restored.stderr, /the collection "torn" is left out/);
  t.is((await to.run(['keys'])).stdout, 'whole\n');
});
