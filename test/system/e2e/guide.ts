/** Scripts for `runOnSite` that follow the guide. All examples run on its one cluster, with TLS. */
import { parse } from 'yaml';
import { block, input, onMachine, programsOf } from './guide-blocks.js';

export const production = (heading: string, index = 0): string => block(`guide/production#${heading}`, index);
const badDay = (heading: string, index = 0): string => block(`guide/bad-day#${heading}`, index);
const java = (index: number): string => block('guide/other-clients#java', index);
const moving = (index: number): string => block('guide/other-clients#move-from-redis', index);

/** Sets up the cluster, and runs the programs of all pages as its application. */
export const firstDay: string = `for host in 10.0.0.{1..3}; do machine $host $host/24; done
get() { curl --silent --show-error --fail --noproxy '*' --cacert ca.pem "$1"; }
as_shop() (set -a; . ./shop.env; NODE_EXTRA_CA_CERTS=ca.pem FORCE_COLOR=0 exec timeout 60 "$@")
npx() { shift; "$@"; }
export no_proxy=$(echo 10.0.0.{1..9} | tr ' ' ,)
${production('prepare-the-cluster')}
${production('start-the-nodes')}
cp orders/ca.pem .
protoc -I/opt/memdb/protocol --python_out=. --grpc_python_out=. --plugin=protoc-gen-grpc_python=/usr/bin/grpc_python_plugin memdb.proto
says '^memdb 600 memdb 600 root 644 root 644 root 644 $' \\
  ssh 10.0.0.1 "stat --printf '%U %a ' /etc/memdb/{keys.toml,key.pem,memdb.toml,cert.pem,ca.pem}"
says 'of the package' ssh 10.0.0.1 cat /etc/memdb/keys.toml.~1~
for host in 10.0.0.{1..3}; do eventually get https://$host:10100/readyz; done
${production('create-the-application')} | sed -E "s/ca=[^&']*/ca=ca.pem/" > shop.env
admin=$(grep -C1 'role = "admin"' orders/keys.toml | grep -v ^role | cut -d'"' -f2 | paste -sd:)
${production('administer-from-your-computer').replace('ID:SECRET', '$admin')} > status
grep '3 of 3 answer' status
${onMachine(production('start-the-manager'))}
${programsOf('guide/first-program')}
${programsOf('guide/recipes')}
eventually get https://10.0.0.1:8080/readyz
${programsOf('guide/other-clients')}`;

const otherExamples = `${block('guide/first-program#create-an-application').replaceAll('shop', 'trial')}
grep ^REDIS_URL=rediss: trial.env
env -u MEMDB_URL ${block('guide/first-program#store-and-read', 2)} | grep -x Ada
(cd /opt/memdb; unset MEMDB_URL MEMDB_AUTH_KEYS_FILE; node --input-type=module) ${input(block('guide/first-program#test-your-program'))}
${block('guide/first-program#look-at-the-data')}
says '^making the report$' ${block('guide/recipes#one-run-among-several-machines', -1)}
says 10.0.0.3:26379 ${block('guide/other-clients#redis-clients', -1)}
${block('guide/other-clients#a-cache')}

echo 127.0.0.1 old >> /etc/hosts
redis-server --bind 127.0.0.1 --repl-diskless-sync-delay 0 > old.log &
eventually redis-cli -n 3 SET moved yes
${moving(0)}
${moving(1).replace('npx --no-install ', '').replace('shop', 'trial')} > import.log 2>&1 &
eventually grep 'in step with' import.log
${moving(2).replace('shop', 'trial')}
kill -INT $! && wait $!
says '^yes$' memdb get moved --app trial --database 3
${moving(3)}
redis-check-rdb dump.rdb

cat > Shop.java ${input(java(0))}
/opt/memdb/${java(1).replace('\n', '\nas_shop ')} > Shop.out
diff - Shop.out ${input(java(2))}

${programsOf('reference/redis')}
printf '@app.task\\ndef add(a, b): return a + b\\n' >> tasks.py
as_shop python3 -m celery -A tasks worker --pool solo --without-mingle --pidfile celery.pid > celery.log 2>&1 &
says '^5$' as_shop python3 -c 'from tasks import add; print(add.delay(2, 3).get())'
kill $(<celery.pid) && wait $!`;

const scraped: string[] = parse(production('set-up-alerts')).scrape_configs.flatMap(
  (job: { scheme: string; static_configs: { targets: string[] }[] }) =>
    job.static_configs[0].targets.map((target) => `${job.scheme}://${target}`),
);

const routine = `${production('take-backups')}
cat > backup.env ${input(production('take-backups', 1))}
sed "s/age1…/$(age-keygen -y backup-identity.txt)/" backup.env | ssh 10.0.0.1 'cat > /etc/memdb/backup.env'
ssh 10.0.0.1 install -d -o memdb /mnt/backups
${onMachine(production('take-backups', 2))}
scp -r backup-identity.txt 10.0.0.1:
${onMachine(production('take-backups', 3))}
for target in ${scraped.join(' ')}; do says ^memdb_ get $target/metrics; done

${production('copy-an-application')}
says '^Ada$' memdb get user:1 --app staging

machine 10.0.0.4 10.0.0.4/24
${production('add-a-machine')}
eventually get https://10.0.0.4:10100/readyz
says 10.0.0.4:10000 memdb nodes --timeout 60s

ssh 10.0.0.2 "echo '# edited' | tee -a /etc/memdb/{memdb,keys}.toml"
${production('renew-the-certificates')}
for file in memdb keys; do says edited ssh 10.0.0.2 cat /etc/memdb/$file.toml; done
serves_renewed() {
  openssl s_client -connect $1:6379 -CAfile ca.pem -x509_strict -verify_return_error </dev/null >served &&
    openssl x509 -in served | cmp - orders/$1/cert.pem
}
for host in 10.0.0.{1..4}; do eventually serves_renewed $host; done

mv orders lost
${block('reference/tls#replace-the-authority')}
cat orders2/ca.pem >> ca.pem
${block('reference/tls#replace-the-authority', 1)}
ln -s orders2 orders
for host in $hosts; do eventually serves_renewed $host; done
for host in $hosts; do ssh $host 'cat > /etc/memdb/ca.pem' < orders2/ca.pem; done
cp orders2/ca.pem ca.pem
cmp keys.toml orders2/10.0.0.4/keys.toml

eventually says 'change +none' memdb status
ssh 10.0.0.4 systemctl stop memdb
renumber 10.0.0.4 10.0.0.9
${production('change-a-machines-address').replace(/^.* sed .*$/m, (line) => `says 'replace it in that file' ssh 10.0.0.9 memdb install 10.0.0.9\n${line}`)}
eventually memdb status --check
${production('remove-a-machine')}
eventually says '3 of 3 answer' memdb status`;

const failures = `${badDay('a-node-dies')}
eventually says degraded memdb status
says '^paid$' as_shop node sentinel.mjs
says paid as_shop python3 sentinel.py
machine 10.0.0.5 10.0.0.5/24
${badDay('a-machine-is-lost')}
eventually memdb status --check
${badDay('an-application-is-full')}
${badDay('everything-is-slow')}
${badDay('a-secret-has-leaked')} > rotated.env
${badDay('a-secret-has-leaked', 1)}
eventually says authentication-failed as_shop node first.mjs
mv rotated.env shop.env
${badDay('a-tenant-loses-keys')}
ssh 10.0.0.1 systemctl start memdb-backup.service
tenant_points() { ${onMachine(badDay('a-tenant-loses-keys', 1))}
}
tenant_points | awk '{ print $1, $3 }' | diff - <(awk '{ print $1, $3 }' ${input(badDay('a-tenant-loses-keys', 2))}
)
${onMachine(badDay('a-tenant-loses-keys', 3))}
says '^15$' memdb get credit:ada --app shop --space restored:acme
${onMachine(badDay('a-tenant-loses-keys', 4))}
says '^10$' memdb get credit:bob --app shop --space tenant:acme
says '^40$' memdb get credit:ada --app shop --space tenant:acme
says 'no space' memdb space size restored:acme --app shop
${badDay('a-redis-database-is-flushed')}
says 'no value' memdb get order:1 --app shop --database 0
${onMachine(badDay('a-redis-database-is-flushed', 1))}
says '^paid$' memdb get order:1 --app shop --database 0

for host in 10.0.0.{2,5}; do ssh $host 'kill -9 $(<memdb.pid)'; done
eventually says unavailable memdb status
${badDay('most-machines-are-lost')}
says '^Ada$' as_shop node first.mjs
says paid as_shop python3 sentinel.py`;

/** The rest of the guide, which follows `firstDay`. */
export const laterDays: string = [otherExamples, routine, failures].join('\n');
