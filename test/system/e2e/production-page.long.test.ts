import test from 'ava';
import { runOnSite } from './machines/run-on-site.js';
import { block, untilServing } from './production-page.js';

const commandsIn = (...texts: string[]): string[] => texts.flatMap((text) => text.split(/\n|[;|&]+/));

test('the blocks of "Going to production" serve an application in eight commands, and add a machine in three', async (t) => {
  t.is(commandsIn(block('init'), block('install'), block('application')).length, 8);
  t.is(commandsIn(block('add')).length, 3);
  const output = await runOnSite(
    t,
    `${untilServing}
${block('add')}
eventually get https://10.0.0.4:10100/readyz
says 10.0.0.4:10000 ssh 10.0.0.1 memdb nodes --timeout 60s`,
  );
  if (output === undefined) return;
  for (const step of [...commandsIn(block('install'), block('application')), ...commandsIn(block('add')).slice(1)])
    t.true(output.includes(`  ${step}\n`), `memdb init prints: ${step}`);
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
