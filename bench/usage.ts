import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

export interface CpuTimes {
  readonly serverCpuNs: number;
  /** Of the server that used most. On machines of their own, that one would set the rate. */
  readonly busiestCpuNs: number;
  readonly generatorCpuNs: number;
}

/** Returns a function that tells what the servers and this process have used since this call. */
export function startCpuMeter(serverPids: readonly number[]): () => CpuTimes {
  const pids = [process.pid, ...serverPids];
  const before = pids.map((pid) => cpuNanoseconds([pid]));
  return () => {
    const [generatorCpuNs, ...servers] = pids.map((pid, at) => cpuNanoseconds([pid]) - before[at]);
    return {
      serverCpuNs: servers.reduce((sum, ns) => sum + ns, 0),
      busiestCpuNs: Math.max(0, ...servers),
      generatorCpuNs,
    };
  };
}

/**
 * CPU nanoseconds that all threads of the processes have used, from `/proc/<pid>/task/<tid>/schedstat` (first field:
 * time on a CPU). Clock ticks of `stat` are 10 ms, too coarse for rounds of a second. Threads that have ended are not
 * counted, and a system without `/proc` answers not-a-number.
 */
export function cpuNanoseconds(pids: readonly number[]): number {
  let sum = 0;
  for (const pid of pids) {
    try {
      for (const thread of readdirSync(`/proc/${pid}/task`)) sum += threadNanoseconds(pid, thread);
    } catch {
      return Number.NaN;
    }
  }
  return sum;
}

function threadNanoseconds(pid: number, thread: string): number {
  try {
    return Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1').split(' ', 1)[0]);
  } catch {
    return 0; // the thread ended between the listing and the read
  }
}

/** Clock ticks of all cores since the machine started: all, and those in which its host ran something else (proc(5), steal). */
export function machineTicks(): { readonly all: number; readonly stolen: number } {
  try {
    const ticks = readFileSync('/proc/stat', 'latin1').split(/\s+/, 9).slice(1).map(Number);
    return { all: ticks.reduce((sum, count) => sum + count, 0), stolen: ticks[7] };
  } catch {
    return { all: Number.NaN, stolen: Number.NaN };
  }
}

/** Resident bytes of a process (`VmRSS`), or not-a-number. */
export function residentBytes(pid: number): number {
  try {
    const line = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'));
    return line === null ? Number.NaN : Number(line[1]) * 1024;
  } catch {
    return Number.NaN;
  }
}

/** The bytes that a process has sent to disks, in whole pages. */
export function writtenBytes(pid: number): number {
  return Number(/^write_bytes: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, 'latin1'))?.[1]);
}

/** The blocks of all files, as `du` counts them. A file may be gone by the time it is looked at. */
export function diskBytes(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0)
    .reduce((sum, blocks) => sum + blocks * 512, 0);
}

/** The TCP segments with new data that all processes of this network namespace have sent. On loopback, one holds up to 64 KiB. */
export function sentTcpSegments(): number {
  const [names, values] = readFileSync('/proc/net/netstat', 'latin1')
    .split('\n')
    .map((line) => line.split(' '));
  return Number(values[names.indexOf('TCPOrigDataSent')]);
}
