import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { loadConfig } from '../../src/config/load-config.js';
import { parseBytes } from '../../src/config/units.js';
import { containerMemory, serverMemoryLimit } from '../../src/platform/process/container-memory.js';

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

test('a limit is the own of a server only if it is on a group that was made to run memdb server', (t) => {
  const { pid } = process;
  const server = 'node /usr/local/bin/memdb server --zone a';
  /** The limit is on `limited`. `commands` are those of the processes in this one's group, and `parents` their parents. */
  const isOwn = (
    own: string,
    limited: string,
    commands: Record<number, string>,
    parents: Record<number, number> = {},
  ) => {
    const files = new Map([
      ['/proc/self/cgroup', `0::${own}\n`],
      [join('/sys/fs/cgroup', limited, 'memory.max'), `${200 * MiB}`],
      [
        join('/sys/fs/cgroup', own === '/docker/id' ? '/' : own, 'cgroup.procs'),
        `${Object.keys(commands).join('\n')}\n`,
      ],
      ...Object.entries(commands).map(
        ([one, line]) => [`/proc/${one}/cmdline`, `${line} `.replaceAll(' ', '\0')] as const,
      ),
      ...Object.entries(parents).map(
        ([one, parent]) => [`/proc/${one}/status`, `Name:\tx\nPPid:\t${parent}\n`] as const,
      ),
    ]);
    const { memoryLimitBytes, isMemoryLimitOwn } = serverMemoryLimit((path) => files.get(path) ?? '');
    t.is(memoryLimitBytes, 200 * MiB);
    return isMemoryLimitOwn;
  };
  t.true(
    isOwn('/', '/', { 1: '/sbin/docker-init -- gosu memdb memdb server', [pid]: server }),
    'a container of the image',
  );
  t.true(isOwn('/docker/id', '/', { 1: server, [pid]: server }), 'one that knows its path on the host');
  t.true(isOwn('/a.slice/memdb.service', '/a.slice/memdb.service', { [pid]: server }, { [pid]: 1 }), 'a unit');
  t.false(isOwn('/a.slice/memdb.service', '/a.slice', { [pid]: server }, { [pid]: 1 }), 'a slice or a pod');
  for (const first of ['supervisord', 'sleep infinity', 'node bin/memdb.js dev'])
    t.false(isOwn('/', '/', { 1: first, [pid]: server }), first);
  const family = { 2: 'bash', 3: server, [pid]: server };
  t.false(isOwn('/session', '/session', family, { [pid]: 3, 3: 2, 2: 1 }), 'a process of a server in a shell');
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
