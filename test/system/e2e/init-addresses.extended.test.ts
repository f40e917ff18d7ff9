import test from 'ava';
import { runOnSite } from './machines/run-on-site.js';

test('the steps that memdb init prints start a cluster of names and IPv6 addresses in three zones', async (t) => {
  await runOnSite(
    t,
    `printf '10.0.0.2 db2.example\\nfd00::3 db3.example\\n' >> /etc/hosts
machine fd00::1 10.0.0.1/24 'fd00::1/64 nodad'
machine db2.example 10.0.0.2/24 'fd00::2/64 nodad'
machine db3.example 10.0.0.3/24 'fd00::3/64 nodad'
# Debian gives a machine's own name this address.
ssh db2.example 'sed s/^10.0.0.2/127.0.1.1/ /etc/hosts > hosts; mount --bind hosts /etc/hosts'
memdb init fd00::1=east db2.example=west db3.example=north --ipv6 --memory 1GiB --to "Ada's: cluster" | grep '^  ' > steps
eval "$(head -n -1 steps)"
for host in fd00::1 db2.example db3.example; do eventually ssh $host memdb status --check; done
says rediss:// eval "$(tail -n 1 steps)"
says 'db2.example.*west' ssh fd00::1 memdb nodes
ssh fd00::1 memdb set key value --timeout 60s
says '^value$' ssh db3.example memdb get key --timeout 60s`,
  );
});
