import { spawnSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { controlOf, md5sumsOf } from './debian-control.js';
import { writeDocuments } from './debian-documents.js';
import { copyProgram, serverManifest } from './server-package.js';
import { copy, inStaging, readManifest, root, run } from './staging.js';

/** Scripts of the package manager (deb-postinst(5) and its kin), as `etc/debian` has them. */
const SCRIPTS: readonly string[] = ['config', 'postinst', 'prerm', 'postrm'];
const UNITS: readonly string[] = [
  'memdb.service',
  'memdb-manager.service',
  'memdb-backup.service',
  'memdb-backup.timer',
];
/** postinst copies them to `/etc/memdb`. They are no conffiles, since dpkg would ask about each that was replaced or filled in. */
const SAMPLES: readonly string[] = ['memdb.toml', 'backup.env'];
/** The question that debconf asks before data are removed. */
const TEMPLATES = 'templates';

/**
 * Builds a Debian and Ubuntu package for this machine's architecture, with the compiled LZ4. Returns what this
 * machine lacks to build it, if anything.
 */
export function packDebian(target: string): string | undefined {
  const { status, stdout } = spawnSync('dpkg', ['--print-architecture'], { encoding: 'utf8' });
  if (status !== 0) return 'dpkg is not installed';
  const architecture = stdout.trim();
  inStaging((staging) => {
    const at = (path: string): string => join(staging, path);
    copyProgram(at('usr/lib/memdb'));
    writeFileSync(at('usr/lib/memdb/package.json'), `${JSON.stringify(serverManifest(), undefined, 2)}\n`);
    copyCodec(at('usr/lib/memdb/node_modules'));
    mkdirSync(at('usr/bin'), { recursive: true });
    symlinkSync('../lib/memdb/bin/memdb.js', at('usr/bin/memdb'));
    mkdirSync(at('etc/memdb'), { recursive: true });
    mkdirSync(at('usr/share/memdb'), { recursive: true });
    for (const sample of SAMPLES) copy(`etc/memdb/${sample}`, at(`usr/share/memdb/${sample}`));
    mkdirSync(at('lib/systemd/system'), { recursive: true });
    for (const unit of UNITS) {
      const text = readFileSync(join(root, 'etc/memdb', unit), 'utf8').replaceAll('/usr/local/bin/', '/usr/bin/');
      writeFileSync(at(`lib/systemd/system/${unit}`), text);
    }
    writeDocuments(staging);
    const control = controlOf(staging, architecture);
    mkdirSync(at('DEBIAN'));
    writeFileSync(at('DEBIAN/control'), control);
    writeFileSync(at('DEBIAN/md5sums'), md5sumsOf(staging));
    copy(`etc/debian/${TEMPLATES}`, at(`DEBIAN/${TEMPLATES}`));
    for (const script of SCRIPTS) copy(`etc/debian/${script}`, at(`DEBIAN/${script}`));
    // The modes do not depend on the umask or on the checkout.
    run('chmod', ['-R', 'a-x,u=rwX,go=rX', staging]);
    for (const program of ['usr/lib/memdb/bin/memdb.js', ...SCRIPTS.map((script) => `DEBIAN/${script}`)]) {
      chmodSync(at(program), 0o755);
    }
    const { version } = readManifest('.');
    run('dpkg-deb', ['--build', '--root-owner-group', staging, join(target, `memdb_${version}_${architecture}.deb`)]);
  });
  return undefined;
}

/** `lz4-napi` and the package with the code that was compiled for this machine. */
function copyCodec(modules: string): void {
  const require = createRequire(join(root, 'package.json'));
  const from = dirname(require.resolve('lz4-napi'));
  cpSync(from, join(modules, 'lz4-napi'), { recursive: true, dereference: true });
  const scope = join(from, '../@antoniomuso');
  for (const name of readdirSync(scope)) {
    cpSync(join(scope, name), join(modules, '@antoniomuso', name), { recursive: true, dereference: true });
  }
}
