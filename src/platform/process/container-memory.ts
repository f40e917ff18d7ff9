import { totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import type { ContainerMemory } from '../../ports/host-process.js';
import { readTextFileOrEmpty } from '../disk/file-calls.js';
import { commandIn, firstProcessAmong, memdbWordsOf } from './first-process.js';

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
  return lowestLimit(read)?.memory;
}

/**
 * The limit of `containerMemory`, and whether this server has it to itself. That is so if it is set on the server's own group, and
 * that was made to run `memdb server`, as a container of the image or a unit of systemd is. A pod, a slice or a shell may run more.
 */
export function serverMemoryLimit(read: (path: string) => string = readTextFileOrEmpty): {
  readonly memoryLimitBytes?: number;
  readonly isMemoryLimitOwn?: boolean;
} {
  const lowest = lowestLimit(read);
  if (lowest === undefined) return {};
  const pids = read(join(lowest.directory, 'cgroup.procs')).split('\n').filter(Boolean).map(Number);
  const command = commandIn(memdbWordsOf(firstProcessAmong(pids, read), read));
  const isOwnGroup = lowest.isOwnGroup || pids.includes(process.pid);
  return { memoryLimitBytes: lowest.memory.limitBytes, isMemoryLimitOwn: isOwnGroup && command === 'server' };
}

interface GroupLimit {
  readonly memory: ContainerMemory;
  readonly directory: string;
  /** Whether the group has the path that this process knows as its own. */
  readonly isOwnGroup: boolean;
}

function lowestLimit(read: (path: string) => string): GroupLimit | undefined {
  const groups = read('/proc/self/cgroup');
  let lowest: GroupLimit | undefined;
  for (const { own, root, limits, used } of CGROUP_VERSIONS) {
    const ownGroup = own.exec(groups)?.[1] ?? '/';
    // A container may know its group by the path on the host, and have it mounted as the root.
    for (let group = ownGroup; ; group = dirname(group)) {
      const limitBytes = Math.min(
        ...limits.map((limit) => Number(read(join(root, group, limit))) || Number.POSITIVE_INFINITY),
      );
      if (limitBytes < (lowest?.memory.limitBytes ?? totalmem())) {
        const counted = used.exec(read(join(root, group, 'memory.stat')))?.[1];
        // Sandboxes such as gVisor have the limit, but no statistics.
        const usedBytes = counted === undefined ? process.memoryUsage.rss() : Number(counted);
        lowest = { memory: { limitBytes, usedBytes }, directory: join(root, group), isOwnGroup: group === ownGroup };
      }
      if (group === '/') break;
    }
  }
  return lowest;
}
