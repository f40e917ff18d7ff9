import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const PERIOD_US = 100_000;
const IS_VERSION_2 = existsSync('/sys/fs/cgroup/cgroup.controllers');
const ROOT = IS_VERSION_2 ? '/sys/fs/cgroup' : '/sys/fs/cgroup/cpu';

/** Gives processes a share of a core each, as a container's CPU limit does. It needs root. */
export class CpuLimits {
  /** Each with the group from which its process came. */
  readonly #groups: Map<string, string> = new Map();
  readonly #cores: number;

  /** With infinite `cores` it does nothing. */
  constructor(cores: number) {
    this.#cores = cores;
    process.once('exit', this.lift);
  }

  add(pid: number): void {
    if (this.#cores === Number.POSITIVE_INFINITY) return;
    const line = IS_VERSION_2 ? /^0::(.*)$/m : /^\d+:(?:.*,)?cpu(?:,.*)?:(.*)$/m;
    const origin = join(ROOT, line.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[1] ?? '');
    // In version 2 a group with processes can have no groups below it.
    const group = join(IS_VERSION_2 ? ROOT : origin, `memdb-bench-${pid}`);
    mkdirSync(group);
    this.#groups.set(group, origin);
    writeFileSync(join(group, IS_VERSION_2 ? 'cpu.max' : 'cpu.cfs_quota_us'), `${this.#cores * PERIOD_US}`);
    writeFileSync(join(group, 'cgroup.procs'), `${pid}`);
  }

  readonly lift = (): void => {
    process.off('exit', this.lift);
    for (const [group, origin] of this.#groups) {
      // A process that has just been killed cannot be moved, and leaves by itself.
      for (let pid = firstIn(group); pid !== ''; pid = firstIn(group)) writeFileSync(join(origin, 'cgroup.procs'), pid);
      rmdirSync(group);
    }
    this.#groups.clear();
  };
}

function firstIn(group: string): string {
  return readFileSync(join(group, 'cgroup.procs'), 'utf8').split('\n')[0];
}
