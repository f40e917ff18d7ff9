import { readdirSync, readFileSync } from 'node:fs';
import { capabilitiesOf } from '@memdb/protocol';
import test from 'ava';
import { FORMAT_HIGHEST, FORMAT_OLDEST } from '../../src/model/cluster-format.js';

test('the highest format has all capabilities, and the oldest served one and an unknown one have none', (t) => {
  t.false(Object.values(capabilitiesOf(0)).includes(true));
  t.false(Object.values(capabilitiesOf(FORMAT_OLDEST)).includes(true));
  t.false(Object.values(capabilitiesOf(FORMAT_HIGHEST)).includes(false));
});

test('no code but that for old data compares the format with that of a release', (t) => {
  const files = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter(
    (file) => file.endsWith('.ts') && !file.includes('old-data'),
  );
  t.deepEqual(
    files.filter((file) => / [<>]=? FORMAT_(?!HIGHEST)/.test(readFileSync(`src/${file}`, 'utf8'))),
    [],
  );
});
