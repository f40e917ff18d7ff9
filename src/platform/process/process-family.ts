import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import type { Writable } from 'node:stream';

/**
 * A shell script that kills a family if its input ends before the second line, which it does when this process dies. The
 * first line is the leader's id, and `$1` is the mark. It repeats its search, since a process may fork meanwhile.
 */
const WATCHDOG = `trap '' INT TERM HUP QUIT
read leader; read dismissed && exit
[ -n "$leader" ] && kill -s KILL -- "-$leader"
cd /proc || exit
for round in 1 2 3 4 5 6 7 8; do
  for file in $(grep -lsE "\\) . [0-9]+ [0-9]+ $leader [^)]*$" [0-9]*/stat; grep -ls "$1=" [0-9]*/environ); do
    kill -s KILL "\${file%/*}"
  done
done`;
/**
 * The leader itself gives the watchdog its id, and keeps the watchdog's input open until then. So no command runs that the
 * watchdog does not know, whenever this process dies. SIGPIPE is caught and not ignored, since the command would inherit
 * the latter.
 */
const LEADER = `trap : PIPE
echo $$ >&3 2>/dev/null && exec "$@" 3>&-
echo 'memdb: the command was not started, since the process memdb-watchdog was killed; try again' >&2
exit 126`;

/**
 * A command and all processes that it has started. Those are the processes of its session, in whatever group, and those
 * that have left the session but inherited a mark in their environment. Without `/proc` only its own group is known.
 */
export class ProcessFamily {
  /** The name of the variable that the command gets. It is unique, so that families can be nested. */
  readonly #mark: string;
  readonly #watchdog: Writable;
  #leader: number | undefined;

  private constructor(mark: string, watchdog: Writable) {
    this.#mark = mark;
    // Somebody may have killed the watchdog before it is dismissed.
    this.#watchdog = watchdog.on('error', () => {});
  }

  /** From now until `dismissWatchdog`, the family is killed if this process dies. */
  static async create(): Promise<ProcessFamily> {
    const mark = `UNDER_MEMDB_LOCK_${randomBytes(8).toString('hex').toUpperCase()}`;
    const watchdog = spawn('/bin/sh', ['-c', WATCHDOG, 'memdb-watchdog', mark], {
      env: { PATH: `/usr/bin:/bin:${process.env.PATH}`, LC_ALL: 'C' },
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    await once(watchdog, 'spawn');
    return new ProcessFamily(mark, watchdog.stdin);
  }

  /** Starts the command's first process, which leads a session of its own. */
  startLeader(words: readonly string[], environment: NodeJS.ProcessEnv, outputFd: number): ChildProcess {
    const leader = spawn('/bin/sh', ['-c', LEADER, 'memdb', ...words], {
      env: { ...environment, [this.#mark]: '1' },
      detached: true,
      stdio: [0, outputFd, 2, this.#watchdog],
    });
    this.#leader = leader.pid;
    return leader;
  }

  dismissWatchdog(): void {
    this.#watchdog.end('\n\n');
  }

  /** One search can miss a process whose parent starts it and ends meanwhile. */
  get isAlive(): boolean {
    return this.#targets().size !== 0 || this.#targets().size !== 0;
  }

  signal(signal: NodeJS.Signals): void {
    for (const target of this.#targets()) kill(target, signal);
  }

  /** The living members as `kill` takes them: a group is negative. */
  #targets(): Set<number> {
    const leader = this.#leader;
    const targets = new Set<number>();
    if (leader === undefined) return targets;
    if (!existsSync('/proc/self/stat')) return kill(-leader, 0) ? targets.add(-leader) : targets;
    for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
      const stat = readProcessFile(pid, 'stat');
      const { 0: state, 2: group, 3: session, 17: threads } = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      // The state is that of the main thread, which other threads may outlive.
      if (state === 'Z' && Number(threads) <= 1) continue;
      if (Number(session) === leader) targets.add(-Number(group));
      else if (readProcessFile(pid, 'environ').includes(`${this.#mark}=`)) targets.add(pid);
    }
    return targets;
  }
}

/** Empty for a process that has ended, or belongs to another user. */
function readProcessFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch {
    return '';
  }
}

/** Returns whether the target exists. A process of another user cannot be signalled, but can still be awaited. */
function kill(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}
