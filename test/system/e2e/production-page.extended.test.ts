import test from 'ava';
import { parse } from 'yaml';
import { runOnSite } from './machines/run-on-site.js';
import { block, input, untilServing } from './production-page.js';

/** Runs a block on the machine that its first line names. */
const onMachine = (text: string): string => `ssh ${/^# on (\S+)/.exec(text)?.[1]} bash --norc -e ${input(text)}`;

test('the later blocks of "Going to production" back up, monitor, grow, renew and survive a failure', async (t) => {
  const [{ scheme, static_configs }] = parse(block('prometheus')).scrape_configs;
  await runOnSite(
    t,
    `${untilServing}

${block('identity')}
cat > backup.env ${input(block('target'))}
sed "s/age1…/$(age-keygen -y backup-identity.txt)/" backup.env | ssh 10.0.0.1 'cat > /etc/memdb/backup.env'
ssh 10.0.0.1 install -d -o memdb /mnt/backups
${onMachine(block('backup'))}
scp -r backup-identity.txt 10.0.0.1:
${onMachine(block('restore'))}

for target in ${static_configs[0].targets.join(' ')}; do says ^memdb_ get ${scheme}://$target/metrics; done
ssh 10.0.0.1 systemctl enable --now memdb-manager
${block('add')}
eventually ssh 10.0.0.1 curl --fail http://127.0.0.1:8080/readyz
eventually get https://10.0.0.4:10100/readyz
says 10.0.0.4:10000 ssh 10.0.0.1 memdb nodes --timeout 60s

ssh 10.0.0.2 "echo '# edited' | tee -a /etc/memdb/{memdb,keys}.toml"
${block('renew')}
for file in memdb keys; do says edited ssh 10.0.0.2 cat /etc/memdb/$file.toml; done
serves_renewed() {
  openssl s_client -connect $1:6379 -CAfile ca.pem -x509_strict -verify_return_error </dev/null >served &&
    openssl x509 -in served | cmp - orders/$1/cert.pem
}
for host in 10.0.0.{1..4}; do eventually serves_renewed $host; done

mv orders lost
${block('authority')}
cat orders2/ca.pem >> ca.pem
${block('new certificates')}
ln -s orders2 orders
for host in $hosts; do eventually serves_renewed $host; done
for host in $hosts; do ssh $host 'cat > /etc/memdb/ca.pem' < orders2/ca.pem; done
cp orders2/ca.pem ca.pem
cmp keys.toml orders2/10.0.0.4/keys.toml

ssh 10.0.0.3 systemctl stop memdb
renumber 10.0.0.3 10.0.0.9
${block('move').replace(/^.* sed .*$/m, (line) => `says 'replace it in that file' ssh 10.0.0.9 memdb install 10.0.0.9\n${line}`)}
eventually says healthy ssh 10.0.0.2 memdb status

ssh 10.0.0.1 systemctl stop memdb
eventually says degraded ssh 10.0.0.2 memdb status
says '^paid$' timeout 60 node shop.mjs`,
  );
});
