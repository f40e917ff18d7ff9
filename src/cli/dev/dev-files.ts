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
  clusterAddressesOf,
  type DevManagerPlan,
  type DevNodePlan,
  dataTokenName,
  managerConfigName,
  managerConfigText,
  managerTokenName,
  nodeConfigText,
  sentinelsOf,
} from './dev-plan.js';

/** The lock that `memdb dev`, `memdb dev start` and `memdb dev add` take to change `cluster.json`. */
const clusterLockName = 'cluster.turn';
const nodeFolderPattern = /^node([1-9]\d*)$/;
/** The files that a development cluster creates. `--fresh` removes nothing else. */
const devClusterFilePattern =
  /^(node[1-9]\d*|keys\.toml|cluster\.(json|turn)|manager\.(toml|token|log)|data\.token|LOCK(\..*)?|.*\.tmp)$/;

/** The directory of a development cluster. */
export class DevFiles {
  /** Absolute path of the development cluster's directory. */
  readonly directory: string;
  readonly #disk: FileDisk;

  constructor(directory: string) {
    this.directory = resolve(directory);
    this.#disk = new FileDisk(this.directory);
  }

  /** Locks the cluster's directory. Throws a `DiskError` of kind `locked` if another `memdb dev` is using it. */
  lock(): void {
    this.#disk.lock();
  }

  unlock(): void {
    this.#disk.unlock();
  }

  /** Returns the highest N among the `nodeN` folders, so that a lower node whose folder was removed still counts. */
  countNodes(): number {
    return Math.max(0, ...namesIn(this.directory).map((name) => Number(nodeFolderPattern.exec(name)?.[1] ?? 0)));
  }

  /**
   * Removes the data of all nodes and the keys.
   *
   * @throws CliError when the directory holds anything else: it may be the wrong one.
   */
  removeData(): void {
    const names = namesIn(this.directory);
    const foreign = names.filter((name) => !devClusterFilePattern.test(name));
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

  /** Reads the cluster's shared authentication keys, and generates them on first use. */
  keys(random: Random): KeyRing {
    if (!this.#disk.exists(keysFileName)) {
      const keys = (['client', 'node', 'admin', 'apps'] as const).map((role) =>
        generateKey(role, `dev-${role}`, random),
      );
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

  /** Writes the manager's configuration and token files. The tokens are valid only until `memdb dev` exits. */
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
    this.#updateClusterFile(() => cluster);
  }

  /** Records a node's process id (null if stopped) in `cluster.json`. Does nothing if the cluster is not running. */
  updateCluster(index: number, change: { readonly pid: number | null }): void {
    this.#updateClusterFileIfRunning((cluster) => {
      const nodes = cluster.nodes.map((node, offset) => (offset === index - 1 ? { ...node, ...change } : node));
      return { ...cluster, nodes };
    });
  }

  /** Adds a node and its Redis ports to `cluster.json`. Does nothing if the cluster is not running. */
  addToCluster(node: ClusterFileNode, plan: DevNodePlan): void {
    const added = sentinelsOf([plan]);
    this.#updateClusterFileIfRunning((cluster) => {
      const addresses = [...(cluster.sentinel?.addresses ?? []), ...(added?.addresses ?? [])];
      const redisCluster = [...(cluster.redisCluster ?? []), ...clusterAddressesOf([plan])];
      return {
        ...cluster,
        ...(added && { sentinel: { ...added, addresses } }),
        redisCluster,
        nodes: [...cluster.nodes, node],
      };
    });
  }

  recordManagerExit(): void {
    this.#updateClusterFileIfRunning((cluster) => {
      return cluster.manager === null ? cluster : { ...cluster, manager: { ...cluster.manager, pid: null } };
    });
  }

  removeClusterFile(): void {
    this.#updateClusterFileIfRunning(() => undefined);
  }

  /**
   * Updates `cluster.json` if the cluster is running. Otherwise leaves the directory alone: it may have been removed.
   */
  #updateClusterFileIfRunning(change: (cluster: ClusterFile) => ClusterFile | undefined): void {
    if (!this.#disk.exists(clusterFileName)) return;
    this.#updateClusterFile((cluster) => cluster && change(cluster));
  }

  /** Updates `cluster.json` under its lock. For `change`, undefined stands for an absent file (no running cluster). */
  #updateClusterFile(change: (cluster: ClusterFile | undefined) => ClusterFile | undefined): void {
    withDirectoryLock(join(this.directory, clusterLockName), () => {
      const cluster = change(this.readCluster());
      if (cluster === undefined) this.#disk.remove(clusterFileName);
      else this.#disk.replace(clusterFileName, Buffer.from(formatClusterFile(cluster)));
    });
  }
}
