import { readFileSync } from 'node:fs';
import test from 'ava';
import { nameOf } from '../../src/config/load-config.js';
import { settings } from '../../src/config/schema.js';

function read(path: string): string {
  return readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
}

test('docs/configuration.md lists every setting with its default and allowed values', (t) => {
  const text = read('docs/configuration.md');
  for (const setting of settings) {
    const part = text.slice(text.indexOf(`\n## [${setting.section}]\n`)).split(/\n## /, 2)[1] ?? '';
    const row = `| \`${setting.key}\` | \`${setting.kind.format(setting.fallback)}\` | ${setting.kind.allowed} | ${setting.help} |`;
    t.true(part.includes(row), `${nameOf(setting)}: ${row}`);
  }
});
