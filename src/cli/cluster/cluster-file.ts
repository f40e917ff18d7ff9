/** The directory of a development cluster, below the working directory, unless `--data` names another. */
export const defaultDataDirectory = '.memdb';
export const clusterFileName = 'cluster.json';

/** One node of a running development cluster. */
export interface ClusterFileNode {
  /** The node's UUID. */
  readonly id: string;
  readonly number: number;
  readonly address: string;
  readonly http: string;
  /** null while the node is stopped. */
  readonly pid: number | null;
  readonly dataDir: string;
}

/** The manager of a running development cluster. */
export interface ClusterFileManager {
  /** Of the dashboard; the REST API is below it. */
  readonly url: string;
  /** A bearer token, good until the cluster is stopped. */
  readonly token: string;
  /** null once it has ended. */
  readonly pid: number | null;
}

/** Where programs find data over HTTP. */
export interface ClusterFileHttp {
  readonly url: string;
  /** A bearer token that opens data alone, good until the cluster is stopped. */
  readonly token: string;
}

/** Where clients of gRPC find data. */
export interface ClusterFileGrpc {
  /** As in "127.0.0.1:8081", without TLS. */
  readonly address: string;
  /** The same as over HTTP. */
  readonly token: string;
}

/** `DIR/cluster.json`: present while a development cluster runs, written once every node is serving. */
export interface ClusterFile {
  readonly clientUrl: string;
  readonly adminUrl: string;
  /** For clients of Redis; null where none can connect. */
  readonly redisUrl: string | null;
  readonly manager: ClusterFileManager | null;
  /** Absent without a manager, which serves it. */
  readonly http?: ClusterFileHttp;
  /** Absent without a manager, and where its port was taken. */
  readonly grpc?: ClusterFileGrpc;
  readonly nodes: readonly ClusterFileNode[];
}

export function formatClusterFile(cluster: ClusterFile): string {
  return `${JSON.stringify(cluster, null, 2)}\n`;
}

/** Undefined when `text` is no cluster file. */
export function parseClusterFile(text: string): ClusterFile | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof value !== 'object' || value === null) return undefined;
  const file = value as Partial<Record<keyof ClusterFile, unknown>>;
  // Earlier versions wrote no `redisUrl`.
  const { clientUrl, adminUrl, redisUrl = null, manager, http, grpc, nodes } = file;
  if (typeof clientUrl !== 'string' || typeof adminUrl !== 'string' || !Array.isArray(nodes)) return undefined;
  if (redisUrl !== null && typeof redisUrl !== 'string') return undefined;
  if (!nodes.every(isNode) || !(manager === null || isManager(manager))) return undefined;
  const data = { ...(isHttp(http) ? { http } : {}), ...(isGrpc(grpc) ? { grpc } : {}) };
  return { clientUrl, adminUrl, redisUrl, manager, ...data, nodes };
}

function isManager(value: unknown): value is ClusterFileManager {
  if (typeof value !== 'object' || value === null) return false;
  const { url, token, pid } = value as Partial<Record<keyof ClusterFileManager, unknown>>;
  return typeof url === 'string' && typeof token === 'string' && (pid === null || typeof pid === 'number');
}

function isHttp(value: unknown): value is ClusterFileHttp {
  const { url, token } = (value ?? {}) as Partial<Record<keyof ClusterFileHttp, unknown>>;
  return typeof url === 'string' && typeof token === 'string';
}

function isGrpc(value: unknown): value is ClusterFileGrpc {
  const { address, token } = (value ?? {}) as Partial<Record<keyof ClusterFileGrpc, unknown>>;
  return typeof address === 'string' && typeof token === 'string';
}

function isNode(value: unknown): value is ClusterFileNode {
  if (typeof value !== 'object' || value === null) return false;
  const { id, number, address, http, pid, dataDir } = value as Partial<Record<keyof ClusterFileNode, unknown>>;
  const texts = [id, address, http, dataDir].every((field) => typeof field === 'string');
  return texts && typeof number === 'number' && (pid === null || typeof pid === 'number');
}
