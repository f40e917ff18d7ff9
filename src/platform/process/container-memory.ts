import { totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import type { ContainerMemory } from '../../ports/host-process.js';
import { readTextFileOrEmpty } from '../disk/file-calls.js';

/** For cgroup v2 and v1: how to find this process's group, the mount point, the memory limits and the memory in use. */
const CGROUP_VERSIONS = [
  { own: /^0::(\/.*)$/m, root: '/sys/fs/cgroup', limits: ['memory.max', 'memory.high'], used: /^anon (\d+)$/m },
  {
    own: /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(\/.*)$/m,
    root: '/sys/fs/cgroup/memory',
    limits: ['memory.limit_in_bytes'],
    used: /^total_rss (\d+)$/m,
  },
];

/**
 * The lowest memory limit of this process's control group and of those above it, such as a pod or a slice of systemd.
 * `memory.high` counts too, since above it the kernel throttles the process. Undefined if none is below the memory of the machine.
 */
export function containerMemory(read: (path: string) => string = readTextFileOrEmpty): ContainerMemory | undefined {
  const groups = read('/proc/self/cgroup');
  let lowest: ContainerMemory | undefined;
  for (const { own, root, limits, used } of CGROUP_VERSIONS) {
    // A container may know its group by the path on the host, and have it mounted as the root.
    for (let group = own.exec(groups)?.[1] ?? '/'; ; group = dirname(group)) {
      const limitBytes = Math.min(
        ...limits.map((limit) => Number(read(join(root, group, limit))) || Number.POSITIVE_INFINITY),
      );
      if (limitBytes < (lowest?.limitBytes ?? totalmem())) {
        const counted = used.exec(read(join(root, group, 'memory.stat')))?.[1];
        // Sandboxes such as gVisor have the limit, but no statistics.
        lowest = { limitBytes, usedBytes: counted === undefined ? process.memoryUsage.rss() : Number(counted) };
      }
      if (group === '/') break;
    }
  }
  return lowest;
}
