import { existsSync, statSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import test from 'ava';
import { MANUAL } from '../../scripts/release/manual.js';
import { anchorOf, files, pages, read, repository } from './repository-files.js';

interface Link {
  readonly from: string;
  readonly file: string;
  readonly heading: string | undefined;
}

/** The anchors of a page: those of its headings, which get a number if they recur, and the explicit ones. */
function headings(page: string): string[] {
  const outsideOfCode = read(page).replace(/^```[\s\S]*?^```/gm, '');
  const anchors = [...outsideOfCode.matchAll(/^#+ (.*)$/gm)].map(([, text = '']) => anchorOf(text));
  const numbered = Map.groupBy(anchors, (anchor) => anchor)
    .values()
    .flatMap((same) => same.map((anchor, at) => (at === 0 ? anchor : `${anchor}-${at}`)));
  return [...numbered, ...[...outsideOfCode.matchAll(/<a id="([^"]+)">/g)].map(([, id = '']) => id)];
}

/** Links of a page to files of this repository, relative to the page. */
function linksOfPage(from: string): Link[] {
  return [...read(from).matchAll(/(?:\]\(|src="|srcset=")(?!https?:|mailto:)([^)"\s#]*)(?:#([^)"\s]*))?[)"]/g)].map(
    ([, file = '', heading]) => ({ from, file: file === '' ? from : normalize(join(dirname(from), file)), heading }),
  );
}

/** Files and folders that a page mentions, relative to the repository root or to the page. */
function filesOfPage(from: string): Link[] {
  const named = /`((?:src|test|protocol|ring|clients|clustermanager|examples|scripts|bench|bin|etc|docs)\/[\w./-]*)`/g;
  return [...read(from).matchAll(named)].map(([, file = '']) => {
    const beside = join(dirname(from), file);
    return { from, file: existsSync(join(repository, beside)) ? beside : file, heading: undefined };
  });
}

/** The pages, headings and tests that any text names, relative to the repository root or to the installed manual. */
function linksOfSource(from: string): Link[] {
  const named = /(?:(?<![\w./-])|(?<=doc\/memdb\/))((?:docs|protocol|test)\/[\w./-]+\.(?:md|test\.ts))(?:#([\w-]+))?/g;
  return [...read(from).matchAll(named)].map(([, file = '', heading]) => ({ from, file, heading }));
}

const sources = files.filter((path) => !/\.(png|jar|class)$/.test(path));

function broken(links: readonly Link[]): string[] {
  const known = new Map(pages.map((page) => [page, headings(page)]));
  return links
    .filter(({ file, heading }) => {
      if (!existsSync(join(repository, file))) return true;
      return (
        heading !== undefined && !statSync(join(repository, file)).isDirectory() && !known.get(file)?.includes(heading)
      );
    })
    .map(({ from, file, heading }) => `${from}: ${file}${heading === undefined ? '' : `#${heading}`}`);
}

test('links in the docs point to existing files and headings', (t) => {
  const links = pages.flatMap(linksOfPage);
  t.true(links.length > 50);
  t.deepEqual(broken(links), []);
});

test('links lead from the README to every page of the manual', (t) => {
  const reached = new Set(['README.md']);
  for (const page of reached) {
    for (const { file } of linksOfPage(page)) if (pages.includes(file)) reached.add(file);
  }
  const manual = pages.filter((page) => page.startsWith('docs/') || !page.includes('/'));
  t.deepEqual(
    manual.filter((page) => !reached.has(page)),
    [],
  );
});

test('the links of the manual also hold in the packages', (t) => {
  const isShipped = (file: string): boolean => MANUAL.some((path) => `${file}/`.startsWith(`${path}/`));
  t.deepEqual(
    pages
      .filter(isShipped)
      .flatMap(linksOfPage)
      .filter(({ file }) => !isShipped(file)),
    [],
  );
  t.deepEqual(linksOfPage('clients/typescript/README.md'), [], 'the client ships this page alone');
});

test('files and folders mentioned in the docs exist', (t) => {
  const links = pages.flatMap(filesOfPage);
  t.true(links.length > 20);
  t.deepEqual(broken(links), []);
});

test('pages, headings and tests mentioned in comments, messages, help, alerts and the chart exist', (t) => {
  const links = sources.flatMap(linksOfSource);
  t.true(links.length > 50);
  t.deepEqual(broken(links), []);
});

test('no file contains merge conflict markers', (t) => {
  t.deepEqual(
    files.filter((path) => /^(<{7}|>{7}) /m.test(read(path))),
    [],
  );
});
