import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { readTextFileOrEmpty } from '../disk/file-calls.js';

const CGROUP_ROOT = '/sys/fs/cgroup';

/** How many cores this process can keep busy. A container may see all cores but have a smaller CPU quota. */
export function usableCores(read: (path: string) => string = readTextFileOrEmpty): number {
  // Version 1 of control groups, as a container sees it.
  const quotas = [
    Number(read(`${CGROUP_ROOT}/cpu/cpu.cfs_quota_us`)) / Number(read(`${CGROUP_ROOT}/cpu/cpu.cfs_period_us`)),
  ];
  // In version 2 the quota of every group above holds too.
  for (let group = /^0::(\/.*)$/m.exec(read('/proc/self/cgroup'))?.[1] ?? '/'; ; group = dirname(group)) {
    const [quota, period] = read(join(CGROUP_ROOT, group, 'cpu.max')).split(' ');
    quotas.push(Number(quota) / Number(period));
    if (group === '/') break;
  }
  return Math.max(1, Math.floor(Math.min(availableParallelism(), ...quotas.filter((cores) => cores > 0))));
}
