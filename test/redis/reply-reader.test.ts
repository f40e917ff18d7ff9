import { createHash } from 'node:crypto';
import test from 'ava';
import { DEPTH_MAX } from '../../src/redis/lua/reply-reader.js';
import { RealNode } from '../harness/support/real-node.js';
import { ENTRY_POINTS } from './support/entry-points.js';
import { startNodeClient } from './support/node-client.js';

/** Scripts with their RESP2 and RESP3 replies, as Valkey 9.1 sends them. `|` marks a line end. */
const TYPED: readonly (readonly [script: string, resp2: string, resp3: string])[] = [
  ['return {double = 3.14}', '$4|3.14|', ',3.14|'],
  ['return {{double = -1 / 0}, {double = 0 / 0}}', '*2|$4|-inf|$3|nan|', '*2|,-inf|,nan|'],
  ['return {map = {a = {1}}}', '*2|$1|a|*1|:1|', '%1|$1|a|*1|:1|'],
  ['return {set = {a = true}}', '*1|$1|a|', '~1|$1|a|'],
  ["return {big_number = '1\\r\\n2'}", '$4|1  2|', '(1  2|'],
  ["return {verbatim_string = {format = 'md', string = 'a'}}", '$1|a|', '=5|md :a|'],
  ["return redis.status_reply('a\\r\\n+b')", '+a  +b|', '+a  +b|'],
  ["return {{err = 'A a\\r\\n+b'}}", '*1|-A a  +b|', '*1|-A a  +b|'],
  ['return {true, false}', '*2|:1|$-1|', '*2|:1|_|'],
  ['redis.setresp(3) return {true, false}', '*2|:1|:0|', '*2|#t|#f|'],
  ["redis.setresp(3) return type(redis.call('get', KEYS[1]))", '$3|nil|', '$3|nil|'],
];

test('a script can return every RESP3 type, and cannot inject line breaks', async (t) => {
  const client = await startNodeClient(t);
  for (const version of [2, 3]) {
    await client.send([['hello', `${version}`]]);
    const replies = await client.send(TYPED.map(([script]) => ['eval', script, '1', 'key']));
    t.deepEqual(
      replies.map((reply) => reply.replaceAll('\r\n', '|')),
      TYPED.map((row) => row[version - 1]),
    );
  }
});

const nested = (times: number, around: string): string =>
  `local t = 7 for _ = 1, ${times} do t = ${around} end return t`;
const shaOf = (script: string): string => createHash('sha1').update(script).digest('hex');

for (const [where, open] of Object.entries(ENTRY_POINTS)) {
  test(`script replies, math.random and the script cache work ${where}`, async (t) => {
    const node = await RealNode.start();
    t.teardown(() => node.stop());
    const ask = await open(t, node);
    const run = (script: string): Promise<unknown> => ask(['eval', script, '0']);

    const typed = "return {{double = 3.5}, {map = {a = 1}}, {set = {b = 1}}, {big_number = '9'}, {ok = 'a\\nb'}}";
    t.deepEqual(await run(typed), ['3.5', ['a', 1], ['b'], '9', '+a b']);

    const lists = JSON.stringify(await run(nested(DEPTH_MAX, '{t}')));
    t.is(lists, `${'['.repeat(DEPTH_MAX)}7${']'.repeat(DEPTH_MAX)}`);
    const maps = JSON.stringify(await run(nested(DEPTH_MAX / 2, '{map = {t}}')));
    t.is(maps, `${'[1,'.repeat(DEPTH_MAX / 2)}7${']'.repeat(DEPTH_MAX / 2)}`);
    for (const times of [DEPTH_MAX + 1, 2500, 5000]) {
      for (const around of ['{t}', '{map = {t}}', '{set = {[t] = true}}']) {
        t.regex(`${await run(nested(times, around))}`, /^-ERR the reply has tables nested more than 1000 deep/);
      }
    }

    const draw = 'return {math.random(1e9), math.random(1e9), math.random(1e9)}';
    t.notDeepEqual(await run(draw), await run(draw));

    t.regex(`${await ask(['script', 'load', 'return +'])}`, /^-ERR Error compiling/);
    t.regex(`${await ask(['evalsha', shaOf('return +'), '0'])}`, /^-NOSCRIPT/);
    t.regex(`${await run('#!js\nreturn 1')}`, /^-ERR Unexpected engine/);
    t.regex(`${await run('error(1)')}`, /^-ERR user_script/);
    t.deepEqual(await ask(['script', 'exists', ...['return +', '#!js\nreturn 1', 'error(1)'].map(shaOf)]), [0, 0, 1]);
  });
}

test('SCRIPT EXISTS waits for a SCRIPT LOAD before it in the pipeline', async (t) => {
  const client = await startNodeClient(t);
  const scripts = ['return +', 'return 1'];
  const replies = await client.send([
    ...scripts.map((script) => ['script', 'load', script]),
    ['script', 'exists', ...scripts.map(shaOf)],
  ]);
  t.is(replies[2], '*2\r\n:0\r\n:1\r\n');
});
