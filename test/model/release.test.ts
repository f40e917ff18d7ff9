import { readFileSync } from 'node:fs';
import test from 'ava';
import { RELEASE } from '../../src/model/release.js';

test('the release that nodes report matches the version of every package', (t) => {
  const manifestIn = (folder: string) => JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'));
  for (const folder of ['.', ...manifestIn('.').workspaces]) t.is(manifestIn(folder).version, RELEASE, folder);
  t.is(/<version>(.*)<\/version>/.exec(readFileSync('clients/java/pom.xml', 'utf8'))?.[1], RELEASE);
});
