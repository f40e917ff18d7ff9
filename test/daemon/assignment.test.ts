import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { formatAddress } from '../../src/config/address.js';
import { type LoadedConfig, loadConfig } from '../../src/config/load-config.js';
import { configOfProcess } from '../../src/daemon/processes/assignment.js';
import { FileDisk } from '../../src/platform/disk/file-disk.js';
import { usableCores } from '../../src/platform/process/usable-cores.js';
import { joinMetrics } from '../../src/platform/telemetry/join-metrics.js';
import { temporaryDirectory } from '../system/e2e/memdb-process.js';

function load(settings: Record<string, string>, cores = 8): LoadedConfig {
  const flags = Object.entries(settings).map(([key, value]) => ({ flag: '--set', key, value }));
  return loadConfig({ flags, machine: { hostName: 'machine', cores: () => cores } });
}

test('"auto" runs one process per core, limited by ports, partitions and memory', (t) => {
  const auto = (settings: Record<string, string>, cores: number): number =>
    load({ 'node.processes': ' Auto', ...settings }, cores).config.node.processes;
  t.is(load({}).config.node.processes, 1);
  t.is(auto({}, 8), 8);
  t.is(auto({ 'cluster.partitions': '4096' }, 192), 64);
  t.is(auto({ 'cluster.partitions': '16' }, 8), 4);
  t.is(auto({ 'cluster.partitions': '1' }, 8), 1);
  t.is(auto({ 'storage.max_memory': '200MiB' }, 8), 3);
});

test('settings that conflict with several processes are refused with advice', (t) => {
  const refused = (settings: Record<string, string>, message: RegExp): void => {
    t.throws(() => load({ 'node.processes': '4', ...settings }), { message });
  };
  refused({ 'node.processes': '0' }, /must be a whole number from 1 to 128, or "auto"/);
  refused({ 'node.http': '127.0.0.1:10003' }, /takes the ports 10000 to 10003, and node.http has 10003/);
  refused({ 'redis.listen': '*:10001' }, /and redis.listen has 10001/);
  refused({ 'node.listen': '127.0.0.1:65534' }, /needs ports beyond 65535/);
  refused({ 'storage.max_memory': '128MiB' }, /needs a storage.max_memory of "256MiB"/);
  t.regex(load({ 'node.processes': '4', 'cluster.partitions': '8' }).warnings.join(), /cannot share 8 partitions/);
});

test('the memory limit of a server may be up to 16 GiB for each of its processes', (t) => {
  const gibibytes = (processes: string): number =>
    load({ 'node.processes': processes, 'storage.max_memory': '100GiB' }).config.storage.memoryBytesMax / 2 ** 30;
  t.deepEqual(['1', '4', 'auto'].map(gibibytes), [16, 64, 100]);
});

test("a process derives its ports from the server's, and has the first process as a seed", (t) => {
  const { config } = load({ 'node.listen': '*:7000', 'node.advertise': 'db:8000', 'cluster.seeds': 'other:8000' });
  const addresses = (process: number, known = [1]): string => {
    const { node, cluster } = configOfProcess(config, process, known);
    return [node.listen, node.advertise, ...cluster.seeds].map(formatAddress).join(' ');
  };
  t.is(addresses(1), '0.0.0.0:7000 db:8000 other:8000');
  t.is(addresses(3), '0.0.0.0:7002 db:8002 other:8000 db:8000');
  t.is(addresses(1, [2]), '0.0.0.0:7000 db:8000 db:8001 other:8000', 'a first process without data is no founder');
});

test('the core count in a container follows its CPU quota', (t) => {
  const cores = (files: Record<string, string>): number => usableCores((path) => files[path] ?? '');
  t.is(cores({ '/sys/fs/cgroup/cpu.max': 'max 100000\n' }), availableParallelism());
  t.is(cores({ '/sys/fs/cgroup/cpu.max': '50000 100000\n' }), 1);
  t.is(cores({ '/proc/self/cgroup': '0::/a/b\n', '/sys/fs/cgroup/a/cpu.max': '150000 100000\n' }), 1);
  const period = { '/sys/fs/cgroup/cpu/cpu.cfs_period_us': '100000\n' };
  t.is(cores({ ...period, '/sys/fs/cgroup/cpu/cpu.cfs_quota_us': '100000\n' }), 1);
  t.is(cores({ ...period, '/sys/fs/cgroup/cpu/cpu.cfs_quota_us': '-1\n' }), availableParallelism());
});

test('the metrics of processes are merged by name, and each sample names its process', (t) => {
  const text = '# HELP a A.\n# TYPE a gauge\na 1\n\n# HELP b B.\n# TYPE b histogram\nb_bucket{le="1"} 2\n';
  const joined = joinMetrics([1, 2, 3].map((process) => ({ process, text: process === 2 ? undefined : text })));
  t.deepEqual(joined.split('\n\n').slice(1), [
    '# HELP a A.\n# TYPE a gauge\na{process="1"} 1\na{process="3"} 1',
    '# HELP b B.\n# TYPE b histogram\nb_bucket{process="1",le="1"} 2\nb_bucket{process="3",le="1"} 2\n',
  ]);
  t.regex(joined, /^memdb_process_up\{process="2"\} 0$/m);
});

test('the first process removes its own temporary files, but not those of other processes', async (t) => {
  const directory = temporaryDirectory(t);
  const files = ['log', 'process-2/log'].map((folder) => {
    mkdirSync(join(directory, folder), { recursive: true });
    writeFileSync(join(directory, folder, 'next.tmp'), 'half');
    return join(directory, folder, 'next.tmp');
  });
  const disk = new FileDisk(directory);
  disk.lock();
  t.deepEqual(files.map(existsSync), [false, true]);
  disk.unlock();
  await disk.close();
});
