import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { writeDocuments } from '../../scripts/release/debian-documents.js';
import { inStaging } from '../../scripts/release/staging.js';
import { pages, read } from '../docs/repository-files.js';

test('the Debian package has the alert rules and every page of the manual', (t) => {
  inStaging((staging) => {
    writeDocuments(staging);
    const shipped = (path: string): string => readFileSync(join(staging, 'usr/share', path), 'utf8');
    t.is(shipped('memdb/prometheus/memdb-alerts.yml'), read('etc/prometheus/memdb-alerts.yml'));
    for (const page of ['README.md', ...pages.filter((path) => path.startsWith('docs/'))])
      t.is(shipped(`doc/memdb/${page}`), read(page));
  });
});
