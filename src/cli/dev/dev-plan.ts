import { join } from 'node:path';
import { type Address, formatAddress, parseAddress } from '../../config/address.js';
import { formatSecret, type KeyRing, type KeyRole, type SharedKey } from '../../config/key-ring.js';
import { redisUrl } from '../../provisioning/redis-url.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { ClusterFileNode, ClusterFileSentinel } from '../cluster/cluster-file.js';

const loopback = '127.0.0.1';
/** Offset of a node's HTTP port from its data port. Data ports are consecutive, so this also limits the node count. */
const httpPortDistance = 100;
export const devNodesMax: number = httpPortDistance;
/** A node's Redis port is this far above its data port. */
const redisPortDistance = 200;
const sentinelPortDistance = 300;
/** Scripts put servers of their own at the round numbers beyond Sentinel's. */
const clusterPortDistance = 450;
const devClusterName = 'dev';
export const portMax = 65_535;

/** The options of `memdb dev` that determine the ports and directories of its nodes. */
export interface DevLayoutOptions {
  readonly nodes: number;
  /** The data port of node 1. */
  readonly port: number;
  /** Absolute path of the development cluster's directory. */
  readonly directory: string;
}

/** The addresses and file paths assigned to one node of a development cluster. */
export interface DevNodePlan {
  /** Position of the node in the development cluster, counted from 1. */
  readonly index: number;
  readonly name: string;
  readonly address: Address;
  readonly http: Address;
  /** The address for Redis clients; undefined if the port is not available. */
  readonly redis: Address | undefined;
  /** The address of Sentinel; undefined if the port is not available, or `redis` is not. */
  readonly sentinel: Address | undefined;
  /** The address for clients of Redis Cluster; undefined if the port is not available, or `redis` is not. */
  readonly cluster: Address | undefined;
  readonly dataDir: string;
  readonly logFile: string;
  readonly configFile: string;
}

function keysFileOf(directory: string): string {
  return join(directory, 'keys.toml');
}

export const managerConfigName = 'manager.toml';
/** The manager's token allows everything; the data token allows only access to data. */
export const managerTokenName = 'manager.token';
export const dataTokenName = 'data.token';

/** The ports and file paths assigned to the manager of a development cluster. */
export interface DevManagerPlan {
  /** The port of the dashboard and REST API; 0 means any free port. */
  readonly port: number;
  /** The address for gRPC clients; undefined if the port is not available. */
  readonly grpc: Address | undefined;
  readonly configFile: string;
  readonly logFile: string;
}

/** Assigns ports and file paths to the manager. Its gRPC port is the dashboard's port plus one. */
export function planManager(port: number, directory: string): DevManagerPlan {
  const grpc = port + 1 > portMax ? undefined : { host: loopback, port: port + 1 };
  return { port, grpc, configFile: join(directory, managerConfigName), logFile: join(directory, 'manager.log') };
}

export function managerConfigText(plan: DevManagerPlan, nodes: readonly DevNodePlan[], directory: string): string {
  const seeds = nodes.map((node) => JSON.stringify(formatAddress(node.address))).join(', ');
  return `# Written by \`memdb dev\` at each start; edits do not last. MEMDB_LOG_... does.
[cluster]
name = "${devClusterName}"
seeds = [${seeds}]

[auth]
keys_file = ${JSON.stringify(keysFileOf(directory))}

[manager]
listen = ${JSON.stringify(formatAddress({ host: loopback, port: plan.port }))}
grpc_listen = ${JSON.stringify(plan.grpc === undefined ? 'off' : formatAddress(plan.grpc))}
token_file = ${JSON.stringify(join(directory, managerTokenName))}
data_token_file = ${JSON.stringify(join(directory, dataTokenName))}
`;
}

/**
 * Assigns ports and paths to the nodes. Node i listens on `port` + i − 1; its HTTP port is 100 higher, its Redis
 * port 200, its Sentinel port 300, and that for Redis Cluster 450. Its files are in `DIR/node<i>`.
 */
export function planNodes(choice: DevLayoutOptions): DevNodePlan[] {
  const lastPort = choice.port + httpPortDistance + choice.nodes - 1;
  if (lastPort > portMax) {
    throw new CliError(
      'usage',
      ExitCode.usage,
      `--port ${choice.port} is too high: the last port would be ${lastPort}`,
    );
  }
  return Array.from({ length: choice.nodes }, (_, offset) => {
    const name = `node${offset + 1}`;
    const address = { host: loopback, port: choice.port + offset };
    return {
      ...nodeFilePaths(name, join(choice.directory, name)),
      index: offset + 1,
      address,
      http: { host: loopback, port: choice.port + httpPortDistance + offset },
      ...redisAddressesOf(address),
    };
  });
}

/** Reconstructs a node's addresses and file paths from its entry in `cluster.json`. */
export function planFromClusterFile(index: number, entry: ClusterFileNode): DevNodePlan {
  const address = parseAddress(entry.address);
  const http = parseAddress(entry.http);
  if (address === undefined || http === undefined) {
    throw new CliError('cluster-file-invalid', ExitCode.failed, `cluster.json holds no valid address for node${index}`);
  }
  return { ...nodeFilePaths(`node${index}`, entry.dataDir), index, address, http, ...redisAddressesOf(address) };
}

/** The Redis port that belongs to a node's data address. The result may exceed the highest valid port. */
export function redisPortOf(address: Address): number {
  return address.port + redisPortDistance;
}

/** Like `redisPortOf`, for the Sentinel port. */
export function sentinelPortOf(address: Address): number {
  return address.port + sentinelPortDistance;
}

/** Like `redisPortOf`, for clients of Redis Cluster. */
export function clusterPortOf(address: Address): number {
  return address.port + clusterPortDistance;
}

function redisAddressesOf(address: Address): Pick<DevNodePlan, 'redis' | 'sentinel' | 'cluster'> {
  const at = (port: number): Address | undefined => (port > portMax ? undefined : { host: loopback, port });
  return {
    redis: at(redisPortOf(address)),
    sentinel: at(sentinelPortOf(address)),
    cluster: at(clusterPortOf(address)),
  };
}

function nodeFilePaths(
  name: string,
  dataDir: string,
): Pick<DevNodePlan, 'name' | 'dataDir' | 'logFile' | 'configFile'> {
  return { name, dataDir, logFile: join(dataDir, 'memdb.log'), configFile: join(dataDir, 'memdb.toml') };
}

/**
 * The configuration file of one node. Each node gets its own host name although all share this machine, so that
 * replicas are spread over them as over separate hosts.
 */
export function nodeConfigText(plan: DevNodePlan, all: readonly DevNodePlan[], directory: string): string {
  const seeds = all.map((node) => JSON.stringify(formatAddress(node.address))).join(', ');
  return `# Written by \`memdb dev\` at each start; edits do not last. MEMDB_STORAGE_..., MEMDB_LIMITS_... and MEMDB_LOG_... do.
[node]
data_dir = ${JSON.stringify(plan.dataDir)}
listen = ${JSON.stringify(formatAddress(plan.address))}
http = ${JSON.stringify(formatAddress(plan.http))}
host = ${JSON.stringify(plan.name)}

[cluster]
name = "${devClusterName}"
seeds = [${seeds}]
founders = ${all.length}
bootstrap_wait = "0s"

[auth]
keys_file = ${JSON.stringify(keysFileOf(directory))}

[redis]
listen = ${JSON.stringify(plan.redis === undefined ? 'off' : formatAddress(plan.redis))}
sentinel_listen = ${JSON.stringify(plan.sentinel === undefined ? 'off' : formatAddress(plan.sentinel))}
cluster_listen = ${JSON.stringify(plan.cluster === undefined ? 'off' : formatAddress(plan.cluster))}
`;
}

/**
 * Environment variable that makes glibc's allocator use huge pages, as `bin/memdb.js` does by default
 * (docs/decisions/runtime.md).
 */
const allocatorSettings = { GLIBC_TUNABLES: 'glibc.malloc.hugetlb=1:glibc.malloc.mmap_threshold=262144' } as const;

/** The environment for a child process, without the variables that would override its assigned addresses and paths. */
export function nodeEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
): Readonly<Record<string, string | undefined>> {
  const decided = /^MEMDB_(NODE|CLUSTER|AUTH|REDIS|MANAGER)_/;
  const kept = Object.fromEntries(Object.entries(environment).filter(([name]) => !decided.test(name)));
  return { ...allocatorSettings, ...kept };
}

/** Builds the connection URL of the development cluster, with its first access key of the given role. */
export function urlFor(role: 'client' | 'admin', keys: KeyRing, nodes: readonly DevNodePlan[]): string {
  const key = firstKey(role, keys);
  const hosts = nodes.map((node) => formatAddress(node.address)).join(',');
  return `memdb://${key.id}:${formatSecret(key.secret)}@${hosts}`;
}

/** The URL for Redis clients. It names the first node with a Redis port; null if no node has one. */
export function redisUrlFor(keys: KeyRing, nodes: readonly DevNodePlan[]): string | null {
  const address = nodes.find(({ redis }) => redis !== undefined)?.redis;
  return address === undefined ? null : redisUrl(firstKey('client', keys), address, false);
}

/** What Redis clients need to use the sentinels of these nodes; undefined if none has a Sentinel port. */
export function sentinelsOf(nodes: readonly DevNodePlan[]): ClusterFileSentinel | undefined {
  const addresses = nodes.flatMap(({ sentinel }) => (sentinel === undefined ? [] : [formatAddress(sentinel)]));
  return addresses.length === 0 ? undefined : { name: devClusterName, addresses };
}

/** Where clients of Redis Cluster reach these nodes. */
export function clusterAddressesOf(nodes: readonly DevNodePlan[]): string[] {
  return nodes.flatMap(({ cluster }) => (cluster === undefined ? [] : [formatAddress(cluster)]));
}

function firstKey(role: KeyRole, keys: KeyRing): SharedKey {
  const key = keys.preferred(role);
  if (key !== undefined) return key;
  const message = `the keys file holds no key of role "${role}"; remove it and start again`;
  throw new CliError('keys-incomplete', ExitCode.failed, message);
}
