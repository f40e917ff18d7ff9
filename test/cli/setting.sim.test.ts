import test from 'ava';
import { running } from './simulated-cli.js';

test('memdb setting lists all settings of the cluster, with the values that are set', async (t) => {
  const { memdb } = running({ nodes: 1, replicationFactor: 1 }, false);
  t.is((await memdb('setting', 'limits.request_timeout', '3s')).code, 0);
  const { text } = await memdb('setting');
  t.regex(text, /^limits\.request_timeout +3s +\w/m);
  t.regex(text, /^log\.slow +- +\w/m);
  t.regex((await memdb('setting', '--json')).text, /"name": ?"log\.slow",\s*"value": ?null/);
});
