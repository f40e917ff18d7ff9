import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { block } from './guide-blocks.js';
import { repository, startMemDb, temporaryDirectory } from './memdb-process.js';

/** Isolates the installation steps: own mounts, own network, a copy of /etc, and a PATH without npm's entries. */
const machine = `set -e
mount --make-rprivate /
cp -a /etc etc && mount --bind etc /etc
mount -t tmpfs tmpfs /var/lib
mount -t tmpfs tmpfs /opt
touch /opt/node && mount --bind "$(readlink -f "$(command -v node)")" /opt/node
mount -t tmpfs tmpfs /usr/local/bin && ln -s /opt/node /usr/local/bin/node
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
mkdir /opt/memdb
# A checkout that only its owner may read is copied.
if [ -z "$(find "$REPOSITORY" "$REPOSITORY/dist" -maxdepth 0 ! -perm -o=rx)" ]; then mount --bind "$REPOSITORY" /opt/memdb
else cp -a "$REPOSITORY/." /opt/memdb && chmod -R a+rX /opt/memdb; fi
umask 022
ip link set lo up && ip address add 10.0.0.1/32 dev lo
as_memdb() { setpriv --reuid memdb --regid memdb --clear-groups "$@"; }
sudo() { "$@"; }
systemctl() { ! command -v systemd-analyze || systemd-analyze verify --man=no /etc/systemd/system/memdb.service; }
`;

/** Starts the node as systemd would. No `exec`: the shell stays PID 1, whose exit kills the whole namespace. */
const run = `
install -d -o memdb -m 755 /var/lib/memdb
as_memdb $(sed -n 's/^ExecStart=//p' /etc/systemd/system/memdb.service)
exit $?
`;

function isInstalled(name: string): boolean {
  return spawnSync('sh', ['-c', `command -v ${name}`]).status === 0;
}

test('the documented installation from a checkout yields a node that runs as its own user', async (t) => {
  const missing = ['unshare', 'setpriv', 'ip', 'useradd'].filter((name) => !isInstalled(name));
  if (process.getuid?.() !== 0 || missing.length > 0) {
    t.log(`skipped: needs root and ${missing.join(', ')}`);
    t.pass();
    return;
  }
  const steps = [
    block('reference/installation#from-a-checkout'),
    block('guide/production#prepare-the-cluster'),
    'memdb install orders/10.0.0.1',
    'systemctl enable --now memdb',
  ];
  const directory = temporaryDirectory(t);
  const script = join(directory, 'steps.sh');
  writeFileSync(script, machine + steps.join('\n') + run);
  const node = startMemDb(t, [], {
    directory,
    environment: { REPOSITORY: repository },
    through: ['unshare', '--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc', 'bash', script],
  });
  t.is((await node.logged('waiting')).level, 'info');
  t.notRegex(node.stderr, /memdb\.service/);
});
