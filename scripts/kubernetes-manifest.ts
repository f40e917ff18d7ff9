import { execFileSync } from 'node:child_process';
import { devNull } from 'node:os';
import { fileURLToPath } from 'node:url';

export const CHART: string = fileURLToPath(new URL('../../etc/helm/memdb', import.meta.url));
export const MANIFEST: string = fileURLToPath(new URL('../../etc/kubernetes/memdb.yaml', import.meta.url));

const HEADER = `# Three nodes on three machines and the manager, for any namespace. docs/reference/kubernetes.md says how to connect.
# \`npm run manifest\` renders this file from the chart in etc/helm/memdb.
#
# Put in your image for registry.example/memdb, then:
#
#   (umask 077; for role in node client admin apps; do memdb keygen --role $role; done > keys.toml)
#   kubectl create secret generic memdb-keys --from-file=keys.toml
#   kubectl apply -f etc/kubernetes/memdb.yaml
#
# Before you lower the StatefulSet's \`replicas\` to N, let the last pods hand over their data:
#
#   kubectl exec memdb-0 -- memdb shrink N --yes
`;

/** The plain manifest: the chart with its default values, and with keys that the user supplies. Needs `helm`. */
export function renderManifest(): string {
  const words = ['template', 'memdb', CHART, '--no-hooks', '--set', 'keys.existingSecret=memdb-keys'];
  const rendered = execFileSync('helm', [...words, '--kubeconfig', devNull], { encoding: 'utf8' });
  // Versions of Helm differ in their empty lines.
  return HEADER + rendered.replaceAll(/^(# Source: .*)?\n/gm, '');
}
