import { readdirSync, readFileSync } from 'node:fs';
import { capabilitiesOf } from '@memdb/protocol';
import test from 'ava';
import { FORMAT_HIGHEST } from '../../src/model/cluster-format.js';

test('a format has the capabilities of all earlier ones, and an unknown one has none', (t) => {
  t.false(Object.values(capabilitiesOf(0)).includes(true));
  t.like(capabilitiesOf(3), { streamedProposals: true, collections: true, journals: false });
  t.false(Object.values(capabilitiesOf(FORMAT_HIGHEST)).includes(false));
});

test('no code but that for old formats compares the format with that of a release', (t) => {
  const files = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter(
    (file) => file.endsWith('.ts') && !file.includes('old-format'),
  );
  t.deepEqual(
    files.filter((file) => / [<>]=? FORMAT_(?!FIRST|HIGHEST)/.test(readFileSync(`src/${file}`, 'utf8'))),
    [],
  );
});
