import { readFileSync } from 'node:fs';
import test from 'ava';
import { loadConfig } from '../../src/config/load-config.js';
import { parseBytes } from '../../src/config/units.js';
import { containerMemory } from '../../src/platform/process/container-memory.js';

const MiB = 2 ** 20;
const UNLIMITED = { 'storage.max_memory': '0' };

function warningAt(limit: string, settings: Record<string, string> = {}): string {
  const flags = Object.entries(settings).map(([key, value]) => ({ flag: '--set', key, value }));
  return loadConfig({ flags, machine: { hostName: 'h', memoryLimitBytes: parseBytes(limit) } }).warnings.join();
}

test('the memory limit of a container is the lowest of its cgroup and all ancestors, in cgroup v1 and v2', (t) => {
  const memory = (own: string, files: Record<string, string | number>) =>
    containerMemory((path) =>
      path === '/proc/self/cgroup' ? own : `${files[path.replace('/sys/fs/cgroup/', '')] ?? ''}`,
    );
  t.is(memory('', {}), undefined);
  t.is(memory('0::/\n', { 'memory.max': 'max\n' }), undefined);
  const pod = { 'pod/memory.max': `${200 * MiB}\n`, 'pod/memory.stat': 'anon 7\nfile 900\nanon_thp 2\n' };
  for (const own of ['max', 300 * MiB]) {
    t.deepEqual(memory('0::/pod/app\n', { ...pod, 'pod/app/memory.max': own }), {
      limitBytes: 200 * MiB,
      usedBytes: 7,
    });
  }
  for (const max of ['max', 300 * MiB])
    t.is(memory('0::/\n', { 'memory.max': max, 'memory.high': 100 * MiB })?.limitBytes, 100 * MiB);
  const first = '5:cpu,cpuacct:/other\n4:memory:/docker/id\n0::/\n';
  t.is(memory(first, { 'memory/memory.limit_in_bytes': '9223372036854771712\n' }), undefined);
  for (const group of ['memory', 'memory/docker/id']) {
    const files = { [`${group}/memory.limit_in_bytes`]: 256 * MiB, [`${group}/memory.stat`]: 'rss 1\ntotal_rss 9\n' };
    t.deepEqual(memory(first, files), { limitBytes: 256 * MiB, usedBytes: 9 });
  }
});

test('a server warns if its data may outgrow its container, and following the advice ends the warning', (t) => {
  const cases = [UNLIMITED, { 'storage.max_memory': '1GiB' }, { ...UNLIMITED, 'node.processes': '3' }];
  for (const limit of ['100MiB', '256MiB', '1GiB']) {
    for (const settings of cases) {
      const warning = warningAt(limit, settings);
      t.regex(warning, /the container's memory limit is .* the kernel may end the node/);
      const raised = /raise the limit to (\w+)/.exec(warning)?.[1] ?? limit;
      const advised = /set storage.max_memory to "(\w+)"/.exec(warning)?.[1] ?? '';
      t.is(warningAt(raised, { ...settings, 'storage.max_memory': advised }), '', warning);
    }
  }
  t.is(warningAt('1GiB'), '');
  t.is(warningAt('32GiB', UNLIMITED), '', 'more than a node can hold');
  t.not(warningAt('32GiB', { ...UNLIMITED, 'node.processes': '2' }), '');
});

test('the max_memory of the Kubernetes manifest fits its memory limit', (t) => {
  const manifest = readFileSync(new URL('../../../etc/kubernetes/memdb.yaml', import.meta.url), 'utf8');
  const limit = /MEMDB_STORAGE_MAX_MEMORY.*?limits:\s+memory: (\w+)/s.exec(manifest)?.[1] ?? '';
  const bound = /MEMDB_STORAGE_MAX_MEMORY, value: (\w+)/.exec(manifest)?.[1] ?? '';
  t.not(warningAt(limit, UNLIMITED), '');
  t.is(warningAt(limit, { 'storage.max_memory': bound }), '');
});
