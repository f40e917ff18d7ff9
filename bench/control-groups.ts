import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const PERIOD_US = 100_000;
const IS_VERSION_2 = existsSync('/sys/fs/cgroup/cgroup.controllers');

/** Puts processes into a control group each, as containers do. It needs root. */
class ControlGroups {
  /** Each with the group from which its process came. */
  readonly #groups: Map<string, string> = new Map();
  readonly #controller: string;
  /** The file with the limit, and its content. Without one nothing is done. */
  readonly #limit: readonly [string, number] | undefined;

  constructor(controller: string, limit: readonly [string, number] | undefined) {
    this.#controller = controller;
    this.#limit = limit;
    process.once('exit', this.lift);
  }

  /** The `others` share the group of `pid`. */
  add(pid: number, ...others: number[]): void {
    if (this.#limit === undefined) return;
    const root = IS_VERSION_2 ? '/sys/fs/cgroup' : `/sys/fs/cgroup/${this.#controller}`;
    const line = IS_VERSION_2 ? /^0::(.*)$/m : new RegExp(`^\\d+:(?:.*,)?${this.#controller}(?:,.*)?:(.*)$`, 'm');
    const origin = join(root, line.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[1] ?? '');
    // In version 2 a group with processes can have no groups below it.
    const group = join(IS_VERSION_2 ? root : origin, `memdb-bench-${pid}`);
    mkdirSync(group);
    this.#groups.set(group, origin);
    writeFileSync(join(group, this.#limit[0]), `${this.#limit[1]}`);
    for (const member of [pid, ...others]) writeFileSync(join(group, 'cgroup.procs'), `${member}`);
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

/** Gives processes a share of a core each. With infinite `cores` it does nothing. */
export class CpuLimits extends ControlGroups {
  constructor(cores: number) {
    const file = IS_VERSION_2 ? 'cpu.max' : 'cpu.cfs_quota_us';
    super('cpu', Number.isFinite(cores) ? [file, cores * PERIOD_US] : undefined);
  }
}

/** The kernel ends a process that needs more. */
export class MemoryLimits extends ControlGroups {
  constructor(bytes: number) {
    super('memory', [IS_VERSION_2 ? 'memory.max' : 'memory.limit_in_bytes', bytes]);
  }
}

function firstIn(group: string): string {
  return readFileSync(join(group, 'cgroup.procs'), 'utf8').split('\n')[0];
}
