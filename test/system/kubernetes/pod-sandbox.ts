import { chmodSync, chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Document } from '../e2e/manager-api.js';
import { Program, repository } from '../e2e/memdb-process.js';
import type { Teardown } from '../e2e/teardown.js';
import { run } from '../fault/machine.js';
import { environmentOf } from './objects.js';

export interface PodSandboxOptions {
  readonly pod: Document;
  /** A new directory for this pod. */
  readonly directory: string;
  /** The command prefix that enters the pod's network. */
  readonly network: readonly string[];
  /** The file that stands for the cluster's DNS. */
  readonly hostsFile: string;
  /** The directory of each volume, by name. */
  readonly volumes: ReadonlyMap<string, string>;
  /** The folder, a checkout or an installed package, that stands for an image. */
  readonly folderOf: (image: string) => string;
}

/** Mounts each SOURCE TARGET MODE that follows the root and the host name, up to `--`. Then runs the rest there. */
const ENTER = `
set -e
root=$1; hostname "$2"; shift 2
while [ "$1" != -- ]; do
  if [ -d "$1" ]; then mkdir -p "$root$2"; else mkdir -p "$(dirname "$root$2")"; [ -e "$root$2" ] || touch "$root$2"; fi
  mount --bind -o "$3" "$1" "$root$2"; shift 3
done; shift
mkdir -p "$root/proc"; mount -t proc proc "$root/proc"
exec chroot "$root" "$@"`;

/**
 * Runs the containers of one pod as a container runtime does: as process 1, as the pod's user without capabilities,
 * and with a read-only root that holds only the system's programs, MemDB and the container's volumes.
 */
export class PodSandbox {
  readonly #t: Teardown;
  readonly #options: PodSandboxOptions;

  constructor(t: Teardown, options: PodSandboxOptions) {
    this.#t = t;
    this.#options = options;
    mkdirSync(join(options.directory, 'etc'), { recursive: true, mode: 0o755 });
    writeFileSync(join(options.directory, 'etc/nsswitch.conf'), 'hosts: files\n');
  }

  /** Starts a container, or with `words` another `memdb` in its surroundings, as `kubectl exec` does. */
  start(container: Document, words: readonly string[] = container.args ?? ['server']): Program {
    const { pod, directory, network, hostsFile, volumes, folderOf } = this.#options;
    const { runAsUser, runAsGroup } = pod.spec.securityContext;
    const image = folderOf(container.image);
    const system = new Set(['/usr', '/bin', '/lib', '/lib64', dirname(process.execPath), repository, image]);
    const mounts = [
      ['/dev/null', '/dev/null', 'rw'],
      [hostsFile, '/etc/hosts', 'ro'],
      ...container.volumeMounts.map(({ name, mountPath, readOnly }: Document) => [
        volumes.get(name),
        mountPath,
        readOnly ? 'ro' : 'rw',
      ]),
      // These come last, since a checkout may lie in /tmp.
      ...[...system].map((path) => [path, path, 'ro']),
    ];
    const environment = Object.entries({ PATH: '/usr/bin:/bin', ...environmentOf(pod, container) });
    const through = [
      ...network,
      ...['unshare', '--mount', '--uts', '--pid', '--fork', '--kill-child'],
      ...['sh', '-c', ENTER, 'sh', directory, pod.metadata.name, ...mounts.flat(), '--'],
      ...['setpriv', `--reuid=${runAsUser}`, `--regid=${runAsGroup}`, '--clear-groups', '--bounding-set=-all'],
      ...['--no-new-privs', '--pdeathsig=SIGKILL'],
      ...['env', '--ignore-environment', ...environment.map(([name, value]) => `${name}=${value}`)],
    ];
    // The only `command` here is `node`; the entry point of the image is `memdb`.
    const [script, ...rest] = container.command?.slice(1) ?? [join(image, 'bin/memdb.js'), ...words];
    return new Program(this.#t, script, rest, { directory: '/', through });
  }
}

/** Sends SIGTERM to process 1 of a container, and resolves when it has ended. */
export async function stopContainer(program: Program): Promise<void> {
  const signalOrKill = (): void => {
    try {
      process.kill(Number(run('pgrep', '--parent', String(program.pid))), 'SIGTERM');
    } catch {
      // It has no process 1 yet, or none any more.
      program.signal('SIGKILL');
    }
  };
  if (program.running) signalOrKill();
  await program.ended;
}

/** Makes a directory as a kubelet does for a volume: of root, and open to the pod's `fsGroup`. */
export function makeVolume(directory: string, fsGroup: number, files: Readonly<Record<string, Buffer>> = {}): string {
  mkdirSync(directory, { recursive: true });
  chownSync(directory, 0, fsGroup);
  chmodSync(directory, 0o2770);
  for (const [name, bytes] of Object.entries(files)) writeFileSync(join(directory, name), bytes, { mode: 0o440 });
  return directory;
}
