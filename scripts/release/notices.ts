import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundledPackages, filesIn } from './bundled-packages.js';
import { COMPILED_PARTS } from './compiled-parts.js';
import { root } from './staging.js';

/** No bundled package has the ISC licence, so its terms come from a development dependency. */
const ISC_FILE = 'node_modules/yaml/LICENSE';

/** The terms of the Apache licence, without its appendix. Some copies lack the closing line. */
export const APACHE_TERMS: RegExp =
  /Apache License\s+Version 2\.0, January 2004[\s\S]*?such warranty or additional liability\.(?:\s+END OF TERMS AND CONDITIONS)?/;
/** Finds the terms of a licence in the text of a package, by SPDX name. They are the same for all who use it. */
const TERMS: Readonly<Record<string, RegExp | undefined>> = {
  'Apache-2.0': APACHE_TERMS,
  'BSD-3-Clause': /Redistribution and use in source[\s\S]*?Neither the name[\s\S]*?SUCH DAMAGE\./,
  ISC: /Permission to use, copy, modify[\s\S]*?PERFORMANCE OF\s+THIS SOFTWARE\./,
  MIT: /Permission is hereby granted[\s\S]*?DEALINGS IN THE\s+SOFTWARE\./,
};
/** A block comment, or a run of line comments, that begins a line. */
const COMMENT = /^[ \t]*\/\*[\s\S]*?\*\/|(?:^[ \t]*\/\/.*\r?\n)+/gm;

interface Notice {
  readonly folder: string;
  readonly title: string;
  readonly license: string;
  readonly hasLicenceFile: boolean;
  readonly texts: readonly string[];
}

/** Writes the licences and copyright notices of all packages whose code is in the program or its dashboard. */
export function writeNotices(file: string): void {
  writeFileSync(file, noticesOf(bundledPackages()));
}

/**
 * The licence files of the packages in `folders`, the notices in their code, which the bundler drops, and those of
 * what is compiled into their binaries.
 *
 * @throws if the terms or the copyright holder of a package cannot be found, so that nothing is released without them.
 */
export function noticesOf(folders: readonly string[]): string {
  const notices = folders.flatMap(noticesOfPackage);
  const files = notices.flatMap(({ hasLicenceFile, texts }) => (hasLicenceFile ? texts.slice(0, 1) : []));
  files.push(read(root, ISC_FILE));
  const sections = notices.map((notice) => [notice.title, ...completed(notice, files)].join('\n\n'));
  return `MemDB contains code of these packages.\n\n${sections.join(`\n\n${'-'.repeat(72)}\n\n`)}\n`;
}

function noticesOfPackage(folder: string): Notice[] {
  const { name, version, license } = JSON.parse(read(folder, 'package.json')) as Record<
    'name' | 'version' | 'license',
    string
  >;
  const files = readdirSync(folder).filter((entry) => /^(licen[cs]e|notice|copying)/i.test(entry));
  const inCode = filesIn(folder, /\.([cm]?js|css)$/)
    .map((file) => read(file))
    .filter((code) => code.includes('Copyright'))
    .flatMap((code) => code.match(COMMENT) ?? [])
    .filter((comment) => /\bCopyright\b/.test(comment))
    .map((comment) => comment.replaceAll(/^[ \t]*(\/\/|\/\*[*!]*|\*(?!\/)) ?|\**\*\/$/gm, '').trim());
  const texts = [...files.sort().map((file) => read(folder, file)), ...inCode];
  const title = `${name} ${version} (${license})`;
  const parts = (COMPILED_PARTS[name] ?? []).map((part) => ({
    folder,
    title: `${part.name}, in ${name} (${part.license})`,
    license: part.license,
    hasLicenceFile: false,
    texts: [part.holders.map((holder) => `Copyright (c) ${holder}`).join('\n')],
  }));
  return [{ folder, title, license, hasLicenceFile: files.length > 0, texts: [...new Set(texts)] }, ...parts];
}

/** Some packages only name their licence. They get its terms from the licence file of another. */
function completed({ folder, title, license, hasLicenceFile, texts }: Notice, files: readonly string[]): string[] {
  if (hasLicenceFile) return [...texts];
  const terms = license.split(/ AND |[()]/).flatMap((name) => {
    const pattern = TERMS[name];
    if (name === '' || texts.some((text) => pattern?.test(text))) return [];
    const found = files.map((text) => pattern?.exec(text)?.[0]).find(Boolean);
    if (found === undefined)
      throw new Error(`${title} has no licence file, and no other package has the terms of ${name}`);
    return found;
  });
  return [...(texts.length > 0 ? texts : [`Copyright (c) ${authorOf(folder, title)}`]), ...terms];
}

function authorOf(folder: string, title: string): string {
  const readme = readdirSync(folder).includes('README.md') ? read(folder, 'README.md') : '';
  const { author } = JSON.parse(read(folder, 'package.json')) as { author?: { name?: string } };
  const [, authors = author?.name] = /^#+ Authors?\n+((?:.+\n)+)/m.exec(`${readme}\n`) ?? [];
  if (authors === undefined) throw new Error(`${title} names no copyright holder, and its README no author`);
  return authors.trim().replaceAll(/^- /gm, '').replaceAll('\n', ', ');
}

function read(...path: readonly string[]): string {
  return readFileSync(join(...path), 'utf8')
    .replaceAll('\r\n', '\n')
    .trim();
}
