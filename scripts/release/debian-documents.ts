import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { bundledPackages } from './bundled-packages.js';
import { MAINTAINER } from './debian-control.js';
import { copyManual } from './manual.js';
import { APACHE_TERMS, noticesOf } from './notices.js';
import { copy, readManifest, root } from './staging.js';

/** Files for other programs. They lie outside /usr/share/doc, which small systems leave out. */
const MONITORING = ['prometheus', 'grafana'];

/** Writes the manual, the files for monitoring, and what Debian's policy wants: copyright, changelog and manual page. */
export function writeDocuments(staging: string): void {
  const write = (name: string, text: string): void => {
    const path = join(staging, 'usr/share', name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, name.endsWith('.gz') ? gzipSync(text, { level: 9 }) : text);
  };
  const notices = noticesOf(bundledPackages()).replaceAll(
    new RegExp(APACHE_TERMS, 'g'),
    'The Apache License 2.0 is in /usr/share/common-licenses/Apache-2.0.',
  );
  write('doc/memdb/copyright', `${readFileSync(join(root, 'LICENSE'), 'utf8')}\n${notices}`);
  write('doc/memdb/changelog.gz', changelog());
  write('man/man1/memdb.1.gz', manualPage());
  copyManual(join(staging, 'usr/share/doc/memdb'));
  for (const name of MONITORING) copy(`etc/${name}`, join(staging, 'usr/share/memdb', name));
}

function changelog(): string {
  const { version } = readManifest('.');
  const date = statSync(join(root, 'package.json')).mtime.toUTCString().replace('GMT', '+0000');
  return `memdb (${version}) unstable; urgency=medium\n\n  * MemDB ${version}.\n\n -- ${MAINTAINER}  ${date}\n`;
}

/** The text of `memdb --help`. */
function manualPage(): string {
  const help = execFileSync(process.execPath, [join(root, 'bin/memdb.js'), '--help'], { encoding: 'utf8' });
  const escaped = help
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll(/^(?=[.'])/gm, '\\&');
  return `.TH MEMDB 1
.SH NAME
memdb \\- leaderless, durable key-value database
.SH DESCRIPTION
.in 0
.nf
${escaped}.fi
.SH FILES
/etc/memdb/memdb.toml, /etc/memdb/keys.toml, /var/lib/memdb
.SH SEE ALSO
The manual begins at /usr/share/doc/memdb/README.md.
`;
}
