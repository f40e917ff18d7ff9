import test, { type ExecutionContext } from 'ava';
import type { Command } from 'commander';
import { FINE_POINTS } from '../../src/cli/fine-points.js';
import { clusterSettingNames } from '../../src/config/cluster-settings.js';
import { nameOf } from '../../src/config/load-config.js';
import { settings } from '../../src/config/schema.js';
import { FORMAT_HIGHEST } from '../../src/model/cluster-format.js';
import { commandLine, commandsBelow } from './reference/commands.js';
import { files, pages, read } from './repository-files.js';

/** Checks the first group of each match of `pattern` in the pages. */
function checkQuoted(t: ExecutionContext, pattern: RegExp, exists: (name: string) => boolean, where = pages): void {
  const quoted = where.flatMap((page) => [...read(page).matchAll(pattern)].map(([, name = '']) => ({ page, name })));
  t.true(quoted.length > 10);
  t.deepEqual(
    quoted.filter(({ name }) => !exists(name)),
    [],
  );
}

/** Whether the words name existing subcommands and options. */
function accepts(command: Command, words: readonly string[]): boolean {
  const [first = '', ...rest] = words;
  if (command.commands.length > 0 && /^[a-z]/.test(first)) {
    return command.commands.some((child) => child.name() === first && accepts(child, rest));
  }
  const options = ['--json', '--help', '--version', ...command.options.map(({ long }) => long)];
  return words.every((word) => !/^--\w/.test(word) || options.includes(word));
}

test('the source files that pages name without their whole path exist', (t) => {
  checkQuoted(t, /`(\w[\w./-]*\.ts)`/g, (name) => files.some((path) => `/${path}`.endsWith(`/${name}`)));
});

test('the classes, methods and constants that the design pages name are in the code', (t) => {
  const sources = files.filter((path) => /(^|\/)src\/.*\.ts$/.test(path)).map(read);
  const design = pages.filter((page) => page.startsWith('docs/design/') && page !== 'docs/design/testing.md');
  const exists = (name: string): boolean => {
    const words = name.split(/\.#?/).map((word) => new RegExp(`\\b${word}\\b`));
    return sources.some((text) => words.every((word) => word.test(text)));
  };
  checkQuoted(t, /`((?=[\w.#]*(?:[A-Z][a-z]|[A-Z]_))[\w.#]+)`/g, exists, design);
});

test('the command lines in pages use existing commands and options', async (t) => {
  const program = await commandLine();
  checkQuoted(t, /(?:^ *|`|--no-install |sudo |-- )memdb ([a-z][^`#|;)\n]*)/gm, (line) =>
    accepts(program, line.split(/ +/)),
  );
});

test('no page has npx run memdb in a way that can fetch the unrelated package of that name', (t) => {
  checkQuoted(t, /npx ((?:-\S+ )*)memdb/g, (options) => options === '--no-install ');
});

test('the fine points of the help belong to existing commands, and name existing options', async (t) => {
  const commands = new Map(commandsBelow(await commandLine()));
  const options = ['--json', ...[...commands.values()].flatMap((command) => command.options.map(({ long }) => long))];
  for (const [name, text] of Object.entries(FINE_POINTS)) {
    t.true(commands.has(name), name);
    for (const [option] of text.matchAll(/--[a-z-]+/g)) t.true(options.includes(option), `${name}: ${option}`);
  }
});

test('the npm scripts that pages name exist', (t) => {
  const { scripts } = JSON.parse(read('package.json'));
  checkQuoted(t, /npm run ([a-z][\w:-]*)/g, (name) => name in scripts);
});

test('the settings that pages name exist', (t) => {
  const names = [...settings.map(nameOf), ...clusterSettingNames().map(({ name }) => name)];
  // Lua's functions begin with `redis.` too, and the chart's values with `tls.`.
  const pattern = /`((?:node|cluster|auth|storage|limits|manager|log|transfer)\.(?!ts|json)[a-z_]+)[` ]/g;
  checkQuoted(t, pattern, (name) => names.includes(name));
});

test('the changelog begins with this release and its formats', (t) => {
  const { version } = JSON.parse(read('package.json'));
  const [, newest] = read('CHANGELOG.md').split('\n## ');
  t.true(newest.startsWith(`${version}\n`) && newest.includes(`formats 1 to ${FORMAT_HIGHEST}.`));
});

test('the changelog names the commit of each earlier release, and what each upgrade asks of operators, adds and mends', (t) => {
  const releases = read('CHANGELOG.md').split('\n## ').slice(1);
  for (const release of releases.slice(1)) t.regex(release, /^[\d.]+\n\nCommit `[0-9a-f]{7,}`/);
  for (const release of releases.slice(0, -1)) t.regex(release, /\*\*Operators\*\*.*\*\*Adds\*\*.*\*\*Mends\*\*/s);
});
