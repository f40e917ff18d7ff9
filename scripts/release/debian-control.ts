import { createHash } from 'node:crypto';
import { lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { filesIn } from './bundled-packages.js';
import { readManifest } from './staging.js';

export const MAINTAINER = 'MemDB maintainers <maintainers@memdb.invalid>';

/** The control file (deb-control(5)) of the package whose files are in `staging`. */
export function controlOf(staging: string, architecture: string): string {
  const { version, description, engines } = readManifest('.');
  const depends = [
    `nodejs (${engines.node?.replace('>=', '>= ')})`,
    ...libraryDependencies(staging),
    'adduser',
    'procps',
    'debconf (>= 0.5) | debconf-2.0',
  ];
  return `Package: memdb
Version: ${version}
Architecture: ${architecture}
Maintainer: ${MAINTAINER}
Installed-Size: ${installedKiB(staging)}
Depends: ${depends.join(', ')}
Recommends: perl
Section: database
Priority: optional
Description: leaderless, durable key-value database
${description.replaceAll(/(.{1,78})(?: |$)/g, ' $1\n')}`;
}

/** The checksums that `dpkg --verify` compares. */
export function md5sumsOf(staging: string): string {
  const lineOf = (file: string): string =>
    `${createHash('md5').update(readFileSync(file)).digest('hex')}  ${relative(staging, file)}\n`;
  return ['lib', 'usr'].flatMap((folder) => filesIn(join(staging, folder), /./).map(lineOf)).join('');
}

/** What the compiled LZ4 is linked with. It names the version of the C library for each symbol. */
function libraryDependencies(staging: string): string[] {
  const minors = filesIn(staging, /\.node$/).flatMap((file) =>
    [...readFileSync(file, 'latin1').matchAll(/GLIBC_2\.(\d+)/g)].map(([, minor]) => Number(minor)),
  );
  return minors.length === 0 ? [] : [`libc6 (>= 2.${Math.max(...minors)})`, 'libgcc-s1'];
}

/** As deb-substvars(5) counts: whole KiB for each file and link, and one for each folder. */
function installedKiB(staging: string): number {
  return readdirSync(staging, { recursive: true, encoding: 'utf8' })
    .map((name) => lstatSync(join(staging, name)))
    .reduce((sum, stats) => sum + (stats.isDirectory() ? 1 : Math.ceil(stats.size / 1024)), 0);
}
