/** The directory of a development cluster, below the working directory, unless `--data` names another. */
export const defaultDataDirectory = '.memdb';
export const clusterFileName = 'cluster.json';
export const keysFileName = 'keys.toml';

/** One node of a running development cluster. */
export interface ClusterFileNode {
  /** The node's UUID. */
  readonly id: string;
  readonly number: number;
  readonly address: string;
  readonly http: string;
  /** Process id of the node; null while the node is stopped. */
  readonly pid: number | null;
  readonly dataDir: string;
}

/** The manager of a running development cluster. */
export interface ClusterFileManager {
  /** The URL of the dashboard; the REST API is below it. */
  readonly url: string;
  /** A bearer token, valid until the cluster is stopped. */
  readonly token: string;
  /** Process id of the manager; null once it has exited. */
  readonly pid: number | null;
}

/** The HTTP endpoint for data. */
export interface ClusterFileHttp {
  readonly url: string;
  /** A bearer token for data only, valid until the cluster is stopped. */
  readonly token: string;
}

/** The gRPC endpoint for data. */
export interface ClusterFileGrpc {
  /** Host and port of the gRPC endpoint, such as "127.0.0.1:8081". It does not use TLS. */
  readonly address: string;
  /** The bearer token for gRPC calls, which is the same as that of the HTTP data endpoint. */
  readonly token: string;
}

/** The sentinels, at which Redis clients ask for a live node. */
export interface ClusterFileSentinel {
  /** The master name to ask for. */
  readonly name: string;
  /** The "host:port" of each sentinel. */
  readonly addresses: readonly string[];
}

/** `DIR/cluster.json`: present while a development cluster runs, written once every node is serving. */
export interface ClusterFile {
  readonly clientUrl: string;
  readonly adminUrl: string;
  /** The connection URL for Redis clients; null if no node has a Redis port. */
  readonly redisUrl: string | null;
  /** Absent if no node has a Sentinel port. */
  readonly sentinel?: ClusterFileSentinel;
  /** The "host:port" of each node for clients of Redis Cluster. Earlier versions wrote none. */
  readonly redisCluster?: readonly string[];
  readonly manager: ClusterFileManager | null;
  /** The HTTP data endpoint. The manager serves it, so it is absent if no manager runs. */
  readonly http?: ClusterFileHttp;
  /** The gRPC data endpoint; absent if no manager runs, or if the gRPC port was in use. */
  readonly grpc?: ClusterFileGrpc;
  readonly nodes: readonly ClusterFileNode[];
}

export function formatClusterFile(cluster: ClusterFile): string {
  return `${JSON.stringify(cluster, null, 2)}\n`;
}

/** Parses the contents of `cluster.json`; returns undefined if they are invalid. */
export function parseClusterFile(text: string): ClusterFile | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (!hasStrings(value, 'clientUrl', 'adminUrl')) return undefined;
  // Earlier versions wrote no `redisUrl`.
  const { clientUrl, adminUrl, redisUrl = null, sentinel, manager, http, grpc, nodes } = value;
  if (redisUrl !== null && typeof redisUrl !== 'string') return undefined;
  if (!Array.isArray(nodes) || !nodes.every(isNode) || !(manager === null || isManager(manager))) return undefined;
  const data = {
    ...(hasStrings(http, 'url', 'token') && { http }),
    ...(hasStrings(grpc, 'address', 'token') && { grpc }),
  };
  const shard = isStrings(value.redisCluster) && { redisCluster: value.redisCluster };
  return {
    clientUrl,
    adminUrl,
    redisUrl,
    ...(isSentinel(sentinel) && { sentinel }),
    ...shard,
    manager,
    ...data,
    nodes,
  };
}

function isSentinel(value: unknown): value is ClusterFileSentinel {
  return hasStrings(value, 'name') && isStrings(value.addresses);
}

function isStrings(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((one) => typeof one === 'string');
}

function isManager(value: unknown): value is ClusterFileManager {
  return hasStrings(value, 'url', 'token') && isPid(value.pid);
}

function isNode(value: unknown): value is ClusterFileNode {
  return hasStrings(value, 'id', 'address', 'http', 'dataDir') && typeof value.number === 'number' && isPid(value.pid);
}

function isPid(value: unknown): boolean {
  return value === null || typeof value === 'number';
}

function hasStrings<Name extends string>(value: unknown, ...names: Name[]): value is Record<Name, string> & JsonFields {
  return names.every((name) => typeof (value as JsonFields | null | undefined)?.[name] === 'string');
}

type JsonFields = Readonly<Record<string, unknown>>;
