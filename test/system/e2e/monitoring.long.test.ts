import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { queue } from '@memdb/client';
import test from 'ava';
import { Redis } from 'ioredis';
import { registerTlsMetrics } from '../../../src/daemon/node-tls.js';
import { joinMetrics } from '../../../src/platform/telemetry/join-metrics.js';
import { JsonTelemetry } from '../../../src/platform/telemetry/json-telemetry.js';
import { startDev, stopDev } from './dev-process.js';
import { repository, runMemDb, temporaryDirectory } from './memdb-process.js';

/** Labels that Prometheus adds when it scrapes, and that operators of several clusters add. */
const ADDED = ['job', 'instance', 'cluster'];
/** What Prometheus measures itself. */
const OWN = ['up'];
const COLUMNS = 24;
/** The data source that the Grafana user has selected. */
const CHOSEN = `\${datasource}`;

interface Panel {
  readonly id: number;
  readonly type: string;
  readonly title: string;
  readonly gridPos: { readonly x: number; readonly y: number; readonly w: number; readonly h: number };
  readonly datasource?: { readonly type: string; readonly uid: string };
  readonly targets?: readonly {
    readonly refId: string;
    readonly expr: string;
    readonly legendFormat: string;
    readonly datasource: { readonly uid: string };
  }[];
  readonly fieldConfig?: { readonly defaults: object; readonly overrides: readonly object[] };
  readonly options?: object;
}

interface Dashboard {
  readonly uid: string;
  readonly title: string;
  readonly schemaVersion: number;
  readonly panels: readonly Panel[];
  readonly templating: {
    readonly list: readonly {
      readonly name: string;
      readonly type: string;
      readonly query: string | { readonly query: string };
    }[];
  };
}

const read = (path: string): string => readFileSync(join(repository, path), 'utf8');
const dashboard = JSON.parse(read('etc/grafana/memdb-dashboard.json')) as Dashboard;
const rules = read('etc/prometheus/memdb-alerts.yml');

/** The alert rules, each with its expression and the labels that its message uses. Each of these is one line. */
function alerts(): { readonly name: string; readonly expr: string; readonly named: readonly string[] }[] {
  const blocks = rules.split('- alert: ').slice(1);
  return blocks.map((block) => ({
    name: /^\w+/.exec(block)?.[0] ?? '',
    expr: /^\s+expr: (.+)$/m.exec(block)?.[1] ?? '',
    named: [...block.matchAll(/\$labels\.(\w+)/g)].map(([, label = '']) => label),
  }));
}

/** Adds the labels of each metric in a Prometheus text to `exported`. */
function addTo(exported: Map<string, Set<string>>, text: string): void {
  for (const line of text.split('\n')) {
    const [, name, labels = ''] = /^([a-z_]+)(?:\{(.*)\})? \S+$/.exec(line) ?? [];
    if (name === undefined) continue;
    const known = exported.get(name) ?? new Set(ADDED);
    for (const [, label = ''] of labels.matchAll(/(\w+)="/g)) known.add(label);
    exported.set(name, known);
  }
}

/** The problems of an expression and of the labels `named` for its results; empty if all are exported. */
function wrongIn(exported: ReadonlyMap<string, Set<string>>, expr: string, named: readonly string[]): string[] {
  const wrong: string[] = [];
  const found = new Set<string>();
  const metrics = [...expr.matchAll(/\b(memdb_[a-z_]+|up)(?:\{([^}]*)\})?/g)];
  if (metrics.length === 0) wrong.push('it asks for no metric');
  for (const [, name = '', selector = ''] of metrics) {
    const labels = OWN.includes(name) ? new Set(ADDED) : exported.get(name);
    if (labels === undefined) wrong.push(`there is no ${name}`);
    const asked = [...selector.matchAll(/(\w+)\s*(?:=~|!~|!=|=)/g)].map(([, label = '']) => label);
    for (const label of asked) if (labels?.has(label) === false) wrong.push(`${name} has no label ${label}`);
    for (const label of labels ?? []) found.add(label);
  }
  const groups = [...expr.matchAll(/\bby \(([^)]*)\)/g)].flatMap(([, list = '']) =>
    list.split(',').map((l) => l.trim()),
  );
  for (const label of groups) if (!found.has(label)) wrong.push(`by ${label}: nothing there has it`);
  const gone = [...expr.matchAll(/\bwithout \(([^)]*)\)/g)].flatMap(([, list = '']) => list.split(', '));
  for (const label of gone) if (!found.has(label)) wrong.push(`without ${label}: nothing there has it`);
  const isSummed = /\b(sum|count|min|max) *(by|\()/.test(expr);
  for (const label of named) {
    if (!(isSummed ? groups.includes(label) : found.has(label) && !gone.includes(label)))
      wrong.push(`its text names ${label}, which is gone`);
  }
  return wrong;
}

test.serial(
  'every Grafana query and every alert rule uses only metrics and labels that a node or manager exports',
  async (t) => {
    const directory = temporaryDirectory(t);
    const environment = { MEMDB_STORAGE_EVICTION: 'lru', MEMDB_STORAGE_MAX_MEMORY: '256MiB' };
    const dev = await startDev(t, directory, { environment });
    const db = await dev.connect();
    const exported = new Map<string, Set<string>>();
    // Enough operations that every node samples at least one of each kind.
    for (let at = 0; at < 400; at++) await db.set(`key-${at}`, 'value');
    for (let at = 0; at < 400; at++) await db.get(`key-${at}`);
    // Requests that a node refuses, rather than the client.
    await db.set('key', 'x'.repeat(2 ** 20));
    await t.throwsAsync(db.counter('c').add(2n ** 64n - 1n, { consistency: 'quorum' }));
    await db.counter('c').add(2n ** 62n, { consistency: 'serial' });
    for (let at = 0; at < 2; at++)
      await db
        .counter('c')
        .add(2n ** 62n, { consistency: 'serial' })
        .catch(() => {});
    await db.space('acme').enqueue(queue('mails'), 1);
    await db.close();
    const made = await runMemDb(t, ['app', 'create', 'shop', '--memory', '1MiB', '--timeout', '60s', '--json'], {
      directory,
    });
    const ofShop = new Redis(JSON.parse(`${made.stdout}`).redisUrl);
    await t.throwsAsync(ofShop.rename('absent', 'other'));
    await ofShop.set('key', 'value');
    ofShop.disconnect();
    await runMemDb(t, ['setting', 'database.100.max_memory', '1MiB'], { directory });
    t.is((await runMemDb(t, ['move', '3', '--zone', 'far', '--yes', '--timeout', '60s'], { directory })).code, 0);
    for (const { http } of dev.cluster().nodes) {
      const response = await fetch(`http://${http}/metrics`);
      t.is(response.status, 200);
      addTo(exported, await response.text());
    }
    addTo(exported, await (await fetch(new URL('/metrics', dev.cluster().manager?.url))).text());
    // Only nodes with TLS have these.
    const withTls = new JsonTelemetry();
    registerTlsMetrics(withTls, { expiresMs: 0 }, () => 0);
    addTo(exported, await withTls.metricsText());
    // Only multi-process servers have this one.
    addTo(exported, joinMetrics([{ process: 1, text: '' }]));
    t.log(`${exported.size} metrics`);
    t.true(exported.size > 80);
    for (const { title, targets = [] } of dashboard.panels) {
      for (const { expr, legendFormat } of targets) {
        const named = [...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map(([, label = '']) => label);
        t.deepEqual(wrongIn(exported, expr, named), [], `${title}: ${expr}`);
      }
    }
    for (const { query } of dashboard.templating.list) {
      const text = typeof query === 'string' ? query : query.query;
      if (text.startsWith('label_values')) t.deepEqual(wrongIn(exported, text, []), [], text);
    }
    t.true(alerts().length >= 10);
    for (const { expr, named } of alerts()) t.deepEqual(wrongIn(exported, expr, named), [], expr);
    // Self-test: the check detects a missing metric.
    t.is(wrongIn(exported, 'rate(memdb_nonsense_total[5m])', []).length, 1);
    t.is(wrongIn(exported, 'sum by (colour) (memdb_keys{shape="round"})', ['instance']).length, 3);
    t.is(await stopDev(dev), 0);
  },
);

test('the Grafana dashboard has unique ids, no overlapping panels, and a selectable data source', (t) => {
  const { panels, templating, schemaVersion, uid, title } = dashboard;
  t.true(schemaVersion >= 36 && uid.length > 0 && uid.length <= 40 && title.length > 0);
  t.is(new Set(panels.map(({ id }) => id)).size, panels.length);
  const names = templating.list.map(({ name }) => name);
  t.is(templating.list.find(({ type }) => type === 'datasource')?.name, 'datasource');
  const taken = new Map<string, number>();
  for (const { id, type, title: name, gridPos, datasource, targets = [], fieldConfig, options } of panels) {
    const { x, y, w, h } = gridPos;
    t.true([x, y, w, h].every(Number.isInteger) && x >= 0 && y >= 0 && w > 0 && h > 0 && x + w <= COLUMNS, name);
    for (let column = x; column < x + w; column++) {
      for (let line = y; line < y + h; line++) {
        const place = `${column},${line}`;
        t.false(taken.has(place), `panels ${taken.get(place)} and ${id} overlap at ${place}`);
        taken.set(place, id);
      }
    }
    if (type === 'row') continue;
    t.true(['stat', 'timeseries'].includes(type), type);
    t.is(datasource?.uid, CHOSEN, name);
    t.truthy(fieldConfig?.defaults, name);
    t.true(Array.isArray(fieldConfig?.overrides), name);
    t.truthy(options, name);
    t.true(targets.length > 0, name);
    t.is(
      new Set(targets.map(({ refId }) => refId)).size,
      targets.length,
      `${name}: each query has a letter of its own`,
    );
    for (const { expr, datasource: source } of targets) {
      t.is(source.uid, CHOSEN, name);
      for (const [, variable = ''] of expr.matchAll(/\$(\w+)/g)) {
        t.true(variable.startsWith('__') || names.includes(variable), `${name}: $${variable}`);
      }
    }
  }
});

test('each alert rule fires with its message when it should, and never in a healthy cluster', async (t) => {
  const cases = 'test/system/e2e/memdb-alerts.test.yml';
  const tried = read(cases);
  for (const { name } of alerts()) t.true(tried.includes(`alertname: ${name}\n`), `${name} is tried`);
  try {
    await promisify(execFile)('promtool', ['test', 'rules', cases], { cwd: repository });
    t.pass();
  } catch (error) {
    if (error instanceof Error && 'stderr' in error && error.stderr !== '') t.fail(String(error.stderr));
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOENT')) throw error;
    t.log('skipped: promtool is not installed (Debian has it in the package prometheus)');
  }
});
