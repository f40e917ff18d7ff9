import { readFileSync } from 'node:fs';
import test from 'ava';
import { loadConfig } from '../../src/config/load-config.js';
import { settings } from '../../src/config/schema.js';

const file = new URL('../../../etc/memdb/memdb.toml', import.meta.url);
const machine = { hostName: 'machine-1' };

test('the installed configuration file is valid and equals the defaults', (t) => {
  const text = readFileSync(file, 'utf8');
  t.deepEqual(loadConfig({ file: { name: 'memdb.toml', text }, machine }).config, loadConfig({ machine }).config);
});

test('the installed configuration file lists every setting with its true default', (t) => {
  const text = readFileSync(file, 'utf8');
  for (const { section, key } of settings) {
    const part = text.slice(text.indexOf(`\n[${section}]`)).split(/\n\[/, 2)[1] ?? '';
    t.regex(part, new RegExp(`^(# )?${key} = `, 'm'), `${section}.${key}`);
  }
  const example = /^# (advertise|seeds) = .*$/gm;
  const uncommented = text.replace(example, '').replace(/^# (\w+ = )/gm, '$1');
  t.deepEqual(
    loadConfig({ file: { name: 'memdb.toml', text: uncommented }, machine }).config,
    loadConfig({ machine }).config,
  );
});
