import test from 'ava';
import { firstDay, production } from './guide.js';
import { unusedBlocks } from './guide-blocks.js';
import { runOnSite } from './machines/run-on-site.js';

const commandsIn = (...headings: string[]): string[] =>
  headings.flatMap((heading) => production(heading).split(/\n|[;|&]+/));

test('eight commands of the guide serve an application with TLS, on which its programs print what it shows', async (t) => {
  const [, ...steps] = commandsIn('prepare-the-cluster', 'start-the-nodes', 'create-the-application');
  const [add, ...stepsToAdd] = commandsIn('add-a-machine');
  t.deepEqual([steps.length + 1, stepsToAdd.length + 1], [8, 3]);
  const output = await runOnSite(t, `${firstDay}\n${add}`, ['redis', 'grpc']);
  if (output === undefined) return;
  for (const step of [...steps, ...stepsToAdd]) t.true(output.includes(`  ${step}\n`), `memdb init prints: ${step}`);
});

test('the scripts have every example of the guide, except the one that debian.extended.test.ts covers', (t) => {
  t.deepEqual(unusedBlocks(), ['guide/production#install-the-package']);
});

test('memdb install changes nothing if the folder does not fit the machine, and reports a failed start', async (t) => {
  await runOnSite(
    t,
    `machine 10.0.0.1 10.0.0.1/24
memdb init 10.0.0.1 10.0.0.2 --to /opt/machines/10.0.0.1/new
on() { ssh 10.0.0.1 "$@"; }
refuses() {
  on 'md5sum /etc/memdb/*' > before
  says "$1" on memdb install "$2"
  on 'md5sum /etc/memdb/*' | cmp - before
}
refuses 'there is no new/memdb.toml' new
refuses 'does not have the address 10.0.0.2' new/10.0.0.2
on mkdir -p /var/lib/memdb/{log,lost+found}
refuses 'is not empty' new/10.0.0.1
on rmdir /var/lib/memdb/log
ln -sf /bin/false /opt/bin/systemctl
says 'the node did not start' on memdb install new/10.0.0.1 --start
refuses 'does not name 10.0.0.1' new/10.0.0.2`,
  );
});

test('a machine that is used again gets the founders of its folder once it has no data, and keeps its other settings', async (t) => {
  await runOnSite(
    t,
    `machine 10.0.0.1 10.0.0.1/24
init() { memdb init "$@" --to /opt/machines/10.0.0.1/orders; }
on() { ssh 10.0.0.1 "$@"; }
init 10.0.0.1 10.0.0.2 10.0.0.3
on memdb install orders/10.0.0.1
on "echo '# edited' >> /etc/memdb/memdb.toml"
init --replace 10.0.0.3=10.0.0.5
on mkdir -p /var/lib/memdb/log
on memdb install orders/10.0.0.1
says '^seeds = .*10.0.0.3' on cat /etc/memdb/memdb.toml
on rmdir /var/lib/memdb/log
says 'has got the seeds and founders' on memdb install orders/10.0.0.1
says '^seeds = .*10.0.0.2:10000", "10.0.0.5:10000"]$' on cat /etc/memdb/memdb.toml
says '^# edited$' on cat /etc/memdb/memdb.toml`,
  );
});
