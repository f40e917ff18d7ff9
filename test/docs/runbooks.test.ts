import test from 'ava';
import { parse } from 'yaml';
import { anchorOf, read } from './repository-files.js';

interface Rule {
  readonly alert: string;
  readonly annotations: { readonly runbook_url?: string };
}

const PAGE = 'docs/reference/runbooks.md';

test('each alert names its runbook, and each runbook has its alert', (t) => {
  const rules: Rule[] = parse(read('etc/prometheus/memdb-alerts.yml')).groups[0].rules;
  for (const { alert, annotations } of rules)
    t.is(annotations.runbook_url, `file:///usr/share/doc/memdb/${PAGE}#${anchorOf(alert)}`);
  const runbooks = [...read(PAGE).matchAll(/^### (MemDb\w+)\n\n[^#]/gm)].map(([, alert]) => alert);
  t.deepEqual(runbooks.sort(), [...new Set(rules.map(({ alert }) => alert))].sort());
});
