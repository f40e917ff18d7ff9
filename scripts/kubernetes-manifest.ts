import { execFileSync } from 'node:child_process';
import { devNull } from 'node:os';
import { join } from 'node:path';

export const CHART: string = join(import.meta.dirname, '../../etc/helm/memdb');
export const MANIFEST: string = join(import.meta.dirname, '../../etc/kubernetes/memdb.yaml');

const HEADER = `# Three nodes on three machines and the manager, for any namespace. docs/reference/kubernetes.md says how to connect.
# \`npm run manifest\` renders this file from the chart in etc/helm/memdb.
#
# Put in your image for registry.example/memdb, then:
#
#   (umask 077; for role in node client admin apps; do memdb keygen --role $role; done > keys.toml)
#   kubectl create secret generic memdb-keys --from-file=keys.toml
#   domain=NAMESPACE.svc.cluster.local
#   openssl req -x509 -newkey rsa:3072 -nodes -days 3650 -subj /CN=memdb -keyout tls.key -out tls.crt \\
#     -addext "subjectAltName=DNS:*.memdb.$domain,DNS:*.$domain,DNS:localhost"
#   kubectl create secret generic memdb-tls --from-file=tls.crt --from-file=tls.key --from-file=ca.crt=tls.crt
#   kubectl apply -f etc/kubernetes/memdb.yaml
#
# Clients need tls.crt as their certificate authority. A cluster that runs without TLS keeps its own manifest, with the new image.
#
# Before you lower the StatefulSet's \`replicas\` to N, let the last pods hand over their data:
#
#   kubectl exec memdb-0 -- memdb shrink N --yes
`;

/** The plain manifest: the chart with its default values, and with TLS and secrets that the user supplies. Needs `helm`. */
export function renderManifest(): string {
  const values = 'keys.existingSecret=memdb-keys,tls.enabled=true,tls.existingSecret=memdb-tls';
  const words = ['template', 'memdb', CHART, '--no-hooks', '--set', values];
  const rendered = execFileSync('helm', [...words, '--kubeconfig', devNull], { encoding: 'utf8' });
  // Versions of Helm differ in their empty lines.
  return HEADER + rendered.replaceAll(/^(# Source: .*)?\n/gm, '');
}
