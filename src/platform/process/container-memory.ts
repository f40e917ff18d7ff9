import { totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import type { ContainerMemory } from '../../ports/host-process.js';
import { readTextFileOrEmpty } from '../disk/file-calls.js';

/** For cgroup v2 and v1: how to find this process's group, the mount point, the memory limit and the memory in use. */
const CGROUP_VERSIONS = [
  { own: /^0::(\/.*)$/m, root: '/sys/fs/cgroup', limit: 'memory.max', used: /^anon (\d+)$/m },
  {
    own: /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(\/.*)$/m,
    root: '/sys/fs/cgroup/memory',
    limit: 'memory.limit_in_bytes',
    used: /^total_rss (\d+)$/m,
  },
];

/**
 * The lowest memory limit of this process's control group and of those above it, such as a pod or a slice of systemd.
 * Undefined if none is below the memory of the machine.
 */
export function containerMemory(read: (path: string) => string = readTextFileOrEmpty): ContainerMemory | undefined {
  const groups = read('/proc/self/cgroup');
  let lowest: ContainerMemory | undefined;
  for (const { own, root, limit, used } of CGROUP_VERSIONS) {
    // A container may know its group by the path on the host, and have it mounted as the root.
    for (let group = own.exec(groups)?.[1] ?? '/'; ; group = dirname(group)) {
      const limitBytes = Number(read(join(root, group, limit)));
      if (limitBytes > 0 && limitBytes < (lowest?.limitBytes ?? totalmem())) {
        const counted = used.exec(read(join(root, group, 'memory.stat')))?.[1];
        // Sandboxes such as gVisor have the limit, but no statistics.
        lowest = { limitBytes, usedBytes: counted === undefined ? process.memoryUsage.rss() : Number(counted) };
      }
      if (group === '/') break;
    }
  }
  return lowest;
}
