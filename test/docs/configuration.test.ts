import test from 'ava';
import { nameOf } from '../../src/config/load-config.js';
import { settings } from '../../src/config/schema.js';
import { read } from './repository-files.js';

/** The words of an error message that the page needs only once, above its tables. */
const EXPLAINED_ONCE =
  / with a port from 1 .*?brackets\)|, such as "100ms" or "2s"|a time with its unit from |a (whole number|size) from |one of |the path of /g;

function shortened(allowed: string): string {
  return allowed
    .replace(EXPLAINED_ONCE, '')
    .replace(/1 to (\d+) letters, .*? letter or digit/, 'a name of up to $1 characters');
}

test('docs/configuration.md lists every setting with its default and allowed values', (t) => {
  const text = read('docs/configuration.md');
  for (const setting of settings) {
    const part = text.slice(text.indexOf(`\n## [${setting.section}]\n`)).split(/\n## /, 2)[1] ?? '';
    const row = `| \`${setting.key}\` | \`${setting.kind.format(setting.fallback)}\` | ${shortened(setting.kind.allowed)} | ${setting.help} |`;
    t.true(part.includes(row), `${nameOf(setting)}: ${row}`);
  }
});
