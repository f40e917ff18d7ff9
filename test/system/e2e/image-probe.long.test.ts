import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { runOnSite } from './machines/run-on-site.js';
import { repository } from './memdb-process.js';

const dockerfile = readFileSync(join(repository, 'etc/docker/Dockerfile'), 'utf8');
const probe: string = JSON.parse(/^HEALTHCHECK .* CMD (.*)$/m.exec(dockerfile)?.[1] ?? '').join(' ');

test("the image's health check asks the node or manager that is its first process, with or without TLS", async (t) => {
  await runOnSite(
    t,
    `machine 10.0.0.1 10.0.0.1/24
memdb init 10.0.0.1 --to /opt/machines/10.0.0.1/new
ssh 10.0.0.1 memdb install new/10.0.0.1
says 'https://10.0.0.1:10100/livez: .*ECONNREFUSED' ssh 10.0.0.1 ${probe}
# contained WORDS...: runs memdb as the first process of a container, until the probe has succeeded.
contained() {
  ssh 10.0.0.1 "timeout -s KILL 60 unshare --pid --fork --kill-child --mount-proc \\
    sh -c '(until ${probe}; do sleep 0.2; done; kill 1) & exec memdb $*'"
}
says '^https://0.0.0.0:10555/livez answers' contained server --http 0.0.0.0:10555
says '^http://10.0.0.1:10100/livez answers' contained server --set tls.plain=accepted
says '^https://10.0.0.1:8080/livez answers' contained manager --listen 10.0.0.1:8080 \\
  --set manager.cert_file=/etc/memdb/cert.pem --set manager.key_file=/etc/memdb/key.pem`,
  );
});
