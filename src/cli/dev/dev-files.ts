import { join, resolve } from 'node:path';
import { formatKey, generateKey, type KeyRing, parseKeys } from '../../config/key-ring.js';
import { namesIn, removeInside } from '../../platform/disk/file-calls.js';
import { FileDisk } from '../../platform/disk/file-disk.js';
import { withDirectoryLock } from '../../platform/disk/with-directory-lock.js';
import { DiskError } from '../../ports/disk.js';
import type { Random } from '../../ports/random.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import {
  type ClusterFile,
  type ClusterFileNode,
  clusterFileName,
  formatClusterFile,
  keysFileName,
  parseClusterFile,
} from '../cluster/cluster-file.js';
import {
  type DevManagerPlan,
  type DevNodePlan,
  dataTokenName,
  managerConfigName,
  managerConfigText,
  managerTokenName,
  nodeConfigText,
} from './dev-plan.js';

/** The lock that `memdb dev`, `memdb dev start` and `memdb dev add` take to change `cluster.json`. */
const clusterLockName = 'cluster.turn';
const nodeName = /^node([1-9]\d*)$/;
/** The files that a development cluster creates. `--fresh` removes nothing else. */
const ownName =
  /^(node[1-9]\d*|keys\.toml|cluster\.(json|turn)|manager\.(toml|token|log)|data\.token|LOCK(\..*)?|.*\.tmp)$/;

/** The directory of a development cluster. */
export class DevFiles {
  /** Absolute. */
  readonly directory: string;
  readonly #disk: FileDisk;

  constructor(directory: string) {
    this.directory = resolve(directory);
    this.#disk = new FileDisk(this.directory);
  }

  /** Throws `DiskError` kind `locked` while another `memdb dev` uses the directory. */
  lock(): void {
    this.#disk.lock();
  }

  unlock(): void {
    this.#disk.unlock();
  }

  /** The highest node number in the directory, so a node whose folder was removed still counts. */
  countNodes(): number {
    return Math.max(0, ...namesIn(this.directory).map((name) => Number(nodeName.exec(name)?.[1] ?? 0)));
  }

  /**
   * Removes the data of all nodes and the keys.
   *
   * @throws CliError when the directory holds anything else: it may be the wrong one.
   */
  removeData(): void {
    const names = namesIn(this.directory);
    const foreign = names.filter((name) => !ownName.test(name));
    if (foreign.length > 0) {
      throw new CliError(
        'directory-foreign',
        ExitCode.failed,
        `--fresh would empty ${this.directory}, but it holds ${foreign.slice(0, 3).join(', ')}, which memdb did not make; remove or move it first`,
      );
    }
    removeInside(
      this.directory,
      names.filter((name) => !name.startsWith('LOCK')),
    );
  }

  /** The keys of this cluster, made on first use. */
  keys(random: Random): KeyRing {
    if (!this.#disk.exists(keysFileName)) {
      const keys = (['client', 'node', 'admin'] as const).map((role) => generateKey(role, `dev-${role}`, random));
      const head =
        '# Keys of this development cluster, made by `memdb dev`. Whoever can read this file can use the cluster.\n';
      this.#disk.replace(keysFileName, Buffer.from(`${head}\n${keys.map(formatKey).join('\n')}`));
    }
    return parseKeys(join(this.directory, keysFileName), Buffer.from(this.#disk.read(keysFileName)).toString());
  }

  writeNodeConfig(plan: DevNodePlan, all: readonly DevNodePlan[]): void {
    this.#disk.makeDirectory(plan.name);
    this.#disk.replace(`${plan.name}/memdb.toml`, Buffer.from(nodeConfigText(plan, all, this.directory)));
  }

  /** Writes the manager's configuration and tokens. The tokens are valid for this run only. */
  writeManagerConfig(plan: DevManagerPlan, nodes: readonly DevNodePlan[], token: string, dataToken: string): void {
    this.#disk.replace(managerTokenName, Buffer.from(`${token}\n`));
    this.#disk.replace(dataTokenName, Buffer.from(`${dataToken}\n`));
    this.#disk.replace(managerConfigName, Buffer.from(managerConfigText(plan, nodes, this.directory)));
  }

  readCluster(): ClusterFile | undefined {
    try {
      return parseClusterFile(Buffer.from(this.#disk.read(clusterFileName)).toString());
    } catch (error) {
      if (error instanceof DiskError && error.kind === 'missing') return undefined;
      throw error;
    }
  }

  writeCluster(cluster: ClusterFile): void {
    this.#changeCluster(() => cluster);
  }

  /** Records the process id of a node, or null for none. Does nothing while no cluster runs. */
  updateCluster(index: number, change: { readonly pid: number | null }): void {
    this.#changeRunning((cluster) => {
      const nodes = cluster.nodes.map((node, offset) => (offset === index - 1 ? { ...node, ...change } : node));
      return { ...cluster, nodes };
    });
  }

  /** Does nothing while no cluster runs. */
  addToCluster(node: ClusterFileNode): void {
    this.#changeRunning((cluster) => ({ ...cluster, nodes: [...cluster.nodes, node] }));
  }

  noteManagerEnd(): void {
    this.#changeRunning((cluster) => {
      return cluster.manager === null ? cluster : { ...cluster, manager: { ...cluster.manager, pid: null } };
    });
  }

  removeCluster(): void {
    this.#changeRunning(() => undefined);
  }

  /** Does not touch the directory while no cluster runs, because it may have been removed. */
  #changeRunning(change: (cluster: ClusterFile) => ClusterFile | undefined): void {
    if (!this.#disk.exists(clusterFileName)) return;
    this.#changeCluster((cluster) => cluster && change(cluster));
  }

  /** Updates `cluster.json` under its lock. Undefined means that the file is absent, so no cluster runs. */
  #changeCluster(change: (cluster: ClusterFile | undefined) => ClusterFile | undefined): void {
    withDirectoryLock(join(this.directory, clusterLockName), () => {
      const cluster = change(this.readCluster());
      if (cluster === undefined) this.#disk.remove(clusterFileName);
      else this.#disk.replace(clusterFileName, Buffer.from(formatClusterFile(cluster)));
    });
  }
}
