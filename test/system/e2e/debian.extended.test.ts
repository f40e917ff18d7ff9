import { spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import { Program, repository, temporaryDirectory } from './memdb-process.js';

/**
 * Installs the package, upgrades it with data, removes it, and purges it in both ways. Runs in its own root
 * file system, an in-memory overlay of this machine's files.
 */
const script = `set -e
export DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 PATH=${dirname(process.execPath)}:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
mount --make-rprivate / && mount -t tmpfs tmpfs "$OVER" && cd "$OVER" && mkdir new work root
mount -t overlay overlay -o lowerdir=/,upperdir=new,workdir=work root || exit 77
mount -t tmpfs tmpfs root/tmp
mount -t proc proc root/proc && mount --rbind /dev root/dev && mount --bind "$PACKAGES" root/mnt && ip link set lo up
cat > root/steps.sh <<'END'
set -ex
same() { [ "$1" = "$2" ] || { echo "expected <$2>, not <$1>"; exit 1; }; }
start() {
  install -d -o memdb -m 750 /var/lib/memdb
  setpriv --reuid memdb --regid memdb --clear-groups memdb server > /tmp/log 2>&1 & node=$!
  until grep -q '"event":"serving"' /tmp/log; do kill -0 $node || { cat /tmp/log; exit 1; }; sleep 0.1; done
}
dpkg-deb --field /mnt/memdb_*.deb Depends | grep '^nodejs (>= 26),'
# The Node.js that runs this test may be from no package.
mkdir -p /tmp/node/DEBIAN && printf 'Package: own-node\\nVersion: 1\\nArchitecture: all\\nProvides: nodejs (= ${process.versions.node})\\n' > /tmp/node/DEBIAN/control
dpkg-deb --build /tmp/node /tmp/node.deb && dpkg -i /tmp/node.deb
dpkg -i /mnt/memdb_*.deb
test -s /usr/share/memdb/prometheus/memdb-alerts.yml
dpkg -L memdb | grep /usr/share/doc/memdb/docs/guide/production.md
test -s /var/lib/dpkg/info/memdb.md5sums
same "$(dpkg --verify memdb | grep -v '^missing */usr/share/')" ''
test "$(dpkg-query -W -f '\${Installed-Size}' memdb)" -gt 1000
same "$(stat -c '%a %U' /etc/memdb/keys.toml)" '600 memdb'
! command -v systemd-analyze || systemd-analyze verify --man=no /lib/systemd/system/memdb.service /lib/systemd/system/memdb-manager.service /lib/systemd/system/memdb-backup.*
same "$(stat -c '%a %U' /etc/memdb/backup.env) $(grep -c '^BACKUP_TARGET=$' /etc/memdb/backup.env)" '600 root 1'
export MEMDB_URL="memdb://$(tr -d '\\n' < /etc/memdb/keys.toml | sed -E 's/.*id = "(client[^"]*)"[^[]*secret = "([^"]*)".*/\\1:\\2/')@127.0.0.1:10000"
start && memdb set key value --timeout 60s
install -d -o memdb /var/backups/memdb
backup=$(sed -n 's/^ExecStart=//p' /lib/systemd/system/memdb-backup.service)
MEMDB_URL= BACKUP_TARGET=/var/backups/memdb BACKUP_OPTIONS=$(sed -n 's/^BACKUP_OPTIONS=//p' /etc/memdb/backup.env) setpriv --reuid memdb --regid memdb --clear-groups sh -c "$backup"
memdb backups --from /var/backups/memdb | grep db0=1
kill $node && wait $node
keys=$(sha256sum /etc/memdb/keys.toml)
echo '# mine' >> /etc/memdb/memdb.toml
dpkg-deb -R /mnt/memdb_*.deb /tmp/next && sed -i 's/^Version: .*/Version: 99/' /tmp/next/DEBIAN/control
echo '# changed' | tee -a /tmp/next/usr/share/memdb/{memdb.toml,backup.env}
dpkg-deb --build -Znone --root-owner-group /tmp/next /tmp/next.deb
# From here on systemd seems to run, with the node enabled. It notes what it is told, and every restart fails.
mkdir -p /run/systemd/system /etc/systemd/system/multi-user.target.wants
enabled=/etc/systemd/system/multi-user.target.wants/memdb.service && ln -s /lib/systemd/system/memdb.service $enabled
rm -f /bin/systemctl /usr/bin/systemctl
printf '#!/bin/sh\necho "$*" >> /tmp/told\ncase "$*" in *restart*) exit 1; esac\n' > /usr/bin/systemctl
printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d && chmod +x /usr/bin/systemctl /usr/sbin/policy-rc.d
dpkg -i /tmp/next.deb
same "$(grep -c restart /tmp/told)" 0
rm /usr/sbin/policy-rc.d
dpkg-reconfigure memdb
grep 'try-restart memdb.service' /tmp/told
same "$(sha256sum /etc/memdb/keys.toml)" "$keys" && tail -1 /etc/memdb/memdb.toml | grep mine
start && same "$(memdb get key --timeout 60s)" value && kill $node && wait $node
dpkg -r memdb
grep 'stop memdb.service.* memdb-backup.timer' /tmp/told
test ! -e /usr/bin/memdb -a -e /etc/memdb/keys.toml -a -L $enabled
dpkg -P memdb
test ! -e /etc/memdb -a ! -L $enabled -a -n "$(ls /var/lib/memdb)"
same "$(debconf-show memdb)" ''
dpkg -i /mnt/memdb_*.deb
test -n "$(ls /var/lib/memdb)"
echo yes | DEBIAN_FRONTEND=teletype dpkg -P memdb
test ! -e /var/lib/memdb
# Up to release 0.6.0, both files were conffiles.
dpkg-deb -R /mnt/memdb_*.deb /tmp/old && sed -i 's/^Version: .*/Version: 0.6.0/' /tmp/old/DEBIAN/control
for file in memdb.toml backup.env; do echo '# old' > /tmp/old/etc/memdb/$file; echo /etc/memdb/$file; done > /tmp/old/DEBIAN/conffiles
dpkg-deb --build -Znone --root-owner-group /tmp/old /tmp/old.deb && dpkg -i /tmp/old.deb
memdb init 127.0.0.1 --to /tmp/cluster
memdb install /tmp/cluster/127.0.0.1
echo BACKUP_TARGET=/mnt >> /etc/memdb/backup.env
files=$(sha256sum /etc/memdb/*)
for package in /mnt/memdb_*.deb /tmp/next.deb; do dpkg --refuse-confold -i $package < /dev/null; done
same "$(sha256sum /etc/memdb/*)" "$files"
setpriv --reuid memdb --regid memdb --clear-groups memdb server --check-config
dpkg -P memdb
test ! -e /etc/memdb
echo all steps done
END
chroot root bash /steps.sh 2>&1
`;

test('the Debian package is installed, upgraded with data, removed and purged', async (t) => {
  const isInstalled = (name: string): boolean => spawnSync('sh', ['-c', `command -v ${name}`]).status === 0;
  const missing = ['dpkg-deb', 'debconf-show', 'deb-systemd-invoke', 'adduser', 'unshare', 'ip'].filter(
    (name) => !isInstalled(name),
  );
  if (process.getuid?.() !== 0 || missing.length > 0) {
    t.log(`skipped: needs root, and ${missing.join(', ')}`);
    t.pass();
    return;
  }
  if (!isInstalled('systemd-analyze')) t.log('skipped: the check of the units, since systemd-analyze is not installed');
  const packages = temporaryDirectory(t);
  const made = spawnSync(process.execPath, ['dist/scripts/release.js', packages], {
    cwd: repository,
    encoding: 'utf8',
  });
  t.is(made.status, 0, made.stderr);
  t.true(readdirSync(packages).some((name) => name.endsWith('.deb')));
  const file = join(packages, 'run.sh');
  writeFileSync(file, script);
  const through = ['unshare', '--mount', '--net', '--pid', '--fork', '--kill-child', 'bash', file];
  const environment = { OVER: temporaryDirectory(t), PACKAGES: packages };
  const { code, stdout, stderr } = await new Program(t, '', [], { directory: packages, through, environment }).ended;
  if (code === 77) {
    t.log('skipped: no overlay of files can be mounted here');
    t.pass();
    return;
  }
  t.is(code, 0, `${stdout}${stderr}`);
  t.true(`${stdout}`.includes('all steps done'));
});
