/// <reference lib="esnext.disposable" preserve="true" />

import { join } from 'node:path';
import { formatUrl } from '@memdb/protocol';
import { stringify } from 'smol-toml';
import { formatKey, generateKey } from '../config/key-ring.js';
import { SystemRandom } from '../platform/process/system-random.js';
import { TestProcesses } from '../platform/test-processes.js';
import { formatAddress } from '../ports/address.js';
import type { Address } from '../ports/transport.js';
import { redisUrl } from '../provisioning/redis-url.js';

/** `@memdb/server/testing`: real clusters for the tests of an application (docs/guide/first-program.md#test-your-program). Its types import nothing. */

export interface ClusterOptions {
  /** From 1, the default, to 24. */
  readonly nodes?: number | undefined;
  /** Settings for all nodes, by section as in memdb.toml: `{ storage: { max_memory: '64MiB' } }`. */
  readonly settings?: Readonly<Record<string, Readonly<Record<string, unknown>>>> | undefined;
}

export interface AppOptions {
  /** The most that it may store, such as `'64MiB'`. */
  readonly memory: string;
  /** What its Redis may evict at that limit, such as `'allkeys-lru'`. By default nothing. */
  readonly eviction?: string | undefined;
  /** How many databases its Redis has, from 1 to 16, the default. */
  readonly databases?: number | undefined;
}

export interface TestApp {
  /** For `connect`, with the application's access key and `keyPrefix`. */
  readonly clientUrl: string;
  /** The application's own Redis. */
  readonly redisUrl: string;
}

export interface TestCluster {
  /** For `connect`. It names all nodes. */
  readonly clientUrl: string;
  /** The same with an access key of the role `admin`. */
  readonly adminUrl: string;
  /** The Redis endpoint of node 1, without a database: append `/16` for an atomic one. `redisUrls` has that of each node. */
  readonly redisUrl: string;
  readonly redisUrls: readonly string[];
  /** Has the nodes' logs and data until `stop`. */
  readonly directory: string;
  /**
   * Does what `memdb app create` does, so that a test runs with the rights and the limit of production.
   *
   * @example const { clientUrl, redisUrl } = await cluster.createApp('shop', { memory: '64MiB' });
   */
  createApp(name: string, options: AppOptions): Promise<TestApp>;
  /** Ends node 1, 2, … at once, as a crash does. */
  kill(node: number): Promise<void>;
  /** Starts a killed node with its data, and resolves once it serves. */
  start(node: number): Promise<void>;
  /** Ends all nodes, and removes their files. It is safe to call more than once. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

const HOST = '127.0.0.1';
const NODES_MAX = 24;
const ATTEMPTS_MAX = 5;
const APP_OPTIONS: readonly string[] = ['memory', 'eviction', 'databases'];

/**
 * Starts a cluster on free ports of this machine, and resolves once all its nodes serve. It ends with this process at the latest.
 *
 * @example await using cluster = await startCluster({ nodes: 3 });
 */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const { nodes = 1, settings = {}, ...others } = options;
  if (
    typeof options !== 'object' ||
    Object.keys(others).length !== 0 ||
    !Number.isInteger(nodes) ||
    nodes < 1 ||
    nodes > NODES_MAX
  )
    throw new TypeError(`startCluster takes { nodes, settings }, with 1 to ${NODES_MAX} nodes.`);
  for (let attempt = 1; ; attempt++) {
    const processes = new TestProcesses();
    try {
      return await launch(processes, nodes, settings);
    } catch (error) {
      await processes.close();
      // Another program may take a free port before the node does.
      if ((error as { code?: string }).code !== 'cannot-listen' || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

async function launch(
  processes: TestProcesses,
  count: number,
  settings: NonNullable<ClusterOptions['settings']>,
): Promise<TestCluster> {
  const { directory } = processes;
  const keys = (['client', 'admin', 'node', 'apps'] as const).map((role) =>
    generateKey(role, `test-${role}`, new SystemRandom()),
  );
  const keysFile = processes.write('keys.toml', keys.map(formatKey).join('\n'));
  const free = async (): Promise<Address> => ({ host: HOST, port: await processes.freePort(HOST) });
  const nodes = await Promise.all(
    Array.from({ length: count }, async (_, at) => ({
      name: `node${at + 1}`,
      data: await free(),
      http: await free(),
      redis: await free(),
    })),
  );
  const seeds = nodes.map(({ data }) => data);
  for (const { name, data, http, redis } of nodes) {
    const config = {
      ...settings,
      node: {
        ...settings.node,
        host: name,
        data_dir: join(directory, name),
        listen: formatAddress(data),
        http: formatAddress(http),
      },
      cluster: {
        name: 'test',
        bootstrap_wait: '0s',
        ...settings.cluster,
        seeds: seeds.map(formatAddress),
        founders: count,
      },
      auth: { ...settings.auth, keys_file: keysFile },
      redis: { ...settings.redis, listen: formatAddress(redis) },
    };
    processes.write(`${name}.toml`, stringify(config));
  }
  await Promise.all(nodes.map(({ name }) => processes.start(name)));
  const nameOf = (node: number): string => {
    if (nodes[node - 1] === undefined)
      throw new RangeError(`The nodes have the numbers 1 to ${count}, and not ${node}.`);
    return nodes[node - 1].name;
  };
  const [clientUrl, adminUrl] = keys.map(({ id, secret }) => formatUrl({ keyId: id, secret, seeds }));
  const redisUrls = nodes.map(({ redis }) => redisUrl(keys[0], redis, false));
  const stop = (): Promise<void> => processes.close();
  return {
    clientUrl,
    adminUrl,
    redisUrl: redisUrls[0],
    redisUrls,
    directory,
    createApp: (name, options) =>
      createApp(processes, { MEMDB_URL: adminUrl, MEMDB_AUTH_KEYS_FILE: keysFile }, name, options),
    kill: async (node) => processes.kill(nameOf(node)),
    start: async (node) => processes.start(nameOf(node)),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

async function createApp(
  processes: TestProcesses,
  access: Record<string, string>,
  name: string,
  options: AppOptions,
): Promise<TestApp> {
  const given = Object.entries(options ?? {}).filter(([, value]) => value !== undefined);
  if (
    typeof name !== 'string' ||
    options?.memory === undefined ||
    !given.every(([option]) => APP_OPTIONS.includes(option))
  )
    throw new TypeError(
      "createApp takes a name and { memory, eviction, databases }, as in createApp('shop', { memory: '64MiB' }).",
    );
  const flags = given.map(([option, value]) => `--${option}=${value}`);
  const words = ['app', 'create', ...flags, '--json', '--timeout=60s', '--', name];
  const { clientUrl, redisUrl }: TestApp = JSON.parse(await processes.command(words, access));
  return { clientUrl, redisUrl };
}
