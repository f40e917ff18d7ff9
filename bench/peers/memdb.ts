import { readFileSync, rmSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { get as getOverTls } from 'node:https';
import { delimiter, dirname, join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { type Children, freePort, freePorts, SERVER_CORE } from '../children.js';
import type { Distance } from '../distance.js';
import type { Credentials } from '../generators/jobs.js';
import type { Child } from '../servers/child.js';
import { newKey, writeKeysFile } from '../servers/keys-file.js';
import type { Peer } from './peer.js';

/** The checkout that the benchmark belongs to. */
const CHECKOUT: string = join(import.meta.dirname, '../../..');
/** What a server finds: this very runtime under its name, and what `bin/memdb.js` sets when it is the one to be started. */
const ENVIRONMENT: Readonly<Record<string, string>> = {
  PATH: `${dirname(process.execPath)}${delimiter}${process.env.PATH}`,
  GLIBC_TUNABLES: process.env.GLIBC_TUNABLES ?? 'glibc.malloc.hugetlb=1:glibc.malloc.mmap_threshold=262144',
  // As under a service manager: whoever has it set in his shell has Node.js read a file of certificates at each start, for 50 ms.
  NODE_EXTRA_CA_CERTS: '',
};

interface OwnSetup {
  readonly settings: Readonly<Record<string, string>>;
  readonly environment: Readonly<Record<string, string>>;
}

export interface MemdbOptions {
  readonly durability: 'none' | 'sync';
  /** Founders of the cluster; more than one run unpinned. */
  readonly nodes: number;
  /** Makes each of them a server with so many processes. */
  readonly processes?: number;
  /** The built checkout whose server is started, if not this one. */
  readonly checkout?: string | undefined;
  readonly profileDirectory: string | undefined;
  /** Gives each node a zone of its own. */
  readonly distance?: Distance;
  /** Further nodes, which join when they are launched. */
  readonly spares?: number;
  /** Given the ports of all nodes, returns what each has of its own. */
  readonly setUp?: (ports: readonly number[]) => Promise<readonly OwnSetup[]>;
  readonly environment?: Readonly<Record<string, string>>;
  /** The file of the authority, if the nodes are set up with TLS. */
  readonly ca?: string;
  readonly onLaunch?: (node: number, child: Child) => void;
}

export interface MemdbPeer extends Peer, Pick<MemdbOptions, 'ca'> {
  readonly httpPorts: readonly number[];
  /** Where clients of Redis connect. */
  readonly redisPorts: readonly number[];
  readonly dataDirectories: readonly string[];
  readonly credentials: Credentials;
  /** The connection URL for the client library. */
  readonly url: string;
  readonly adminUrl: string;
  readonly keysFile: string;
  /** Starts the process of a node that was stopped, on its directory; does not wait. */
  launch(node: number): Child;
}

/** Nodes with fresh directories and a keys file made for the run; resolves when each says that it is ready. */
export async function startMemdb(children: Children, options: MemdbOptions): Promise<MemdbPeer> {
  const directory = children.makeDirectory('memdb');
  const [client, admin, ...others] = ['client', 'admin', 'node', 'apps'].map((role) => newKey(role, `bench-${role}`));
  const keysFile = join(directory, 'keys.toml');
  writeKeysFile(keysFile, [client, admin, ...others]);
  const ports: number[] = [];
  const httpPorts: number[] = [];
  const redisPorts: number[] = [];
  for (let index = 0; index < options.nodes + (options.spares ?? 0); index++) {
    ports.push((await freePorts(options.processes ?? 1))[0]);
    httpPorts.push(await freePort());
    redisPorts.push(await freePort());
  }
  const { distance } = options;
  await distance?.open(ports);
  const own = await options.setUp?.(ports);
  const addresses = ports.map((port) => `127.0.0.1:${distance?.farOf(port) ?? port}`);
  const dataDirectories = httpPorts.map((_, index) => join(directory, `node${index}`));
  const launch = (index: number): Child => {
    const args = ['server', '--data', dataDirectories[index]];
    args.push('--listen', `127.0.0.1:${ports[index]}`, '--http', `127.0.0.1:${httpPorts[index]}`);
    args.push('--seeds', addresses.join(','));
    const settings = {
      'cluster.founders': options.nodes,
      'auth.keys_file': keysFile,
      'storage.durability': options.durability,
      'redis.listen': `127.0.0.1:${redisPorts[index]}`,
      ...(options.processes && { 'node.processes': options.processes }),
      ...(distance && { 'node.advertise': addresses[index], 'node.zone': `z${index}` }),
      ...own?.[index].settings,
    };
    for (const [name, value] of Object.entries(settings)) args.push('--set', `${name}=${value}`);
    const core = options.nodes === 1 ? SERVER_CORE : undefined;
    const [command, ...words] = commandFor(options.profileDirectory, options.checkout);
    const child = children.start(`memdb${index}`, command, [...words, ...args], {
      core,
      env: { ...ENVIRONMENT, ...options.environment, ...own?.[index].environment },
      peerPort: ports[index],
    });
    options.onLaunch?.(index, child);
    return child;
  };
  const running = Array.from({ length: options.nodes }, (_, index) => launch(index));
  for (let index = 0; index < running.length; index++) {
    await running[index].untilReady(() => isReady(httpPorts[index], options.ca));
  }
  const urlOf = ({ keyId, secret }: Credentials): string =>
    `memdb://${keyId}:${secret}@${ports
      .slice(0, options.nodes)
      .map((port) => `127.0.0.1:${port}`)
      .join(',')}/${options.ca === undefined ? '' : `?ca=${options.ca}`}`;
  return {
    ...(options.ca !== undefined && { ca: options.ca }),
    ports,
    httpPorts,
    redisPorts,
    dataDirectories,
    pids: running.map(({ pid }) => pid),
    credentials: client,
    url: urlOf(client),
    adminUrl: urlOf(admin),
    keysFile,
    launch,
    stop: async () => {
      await Promise.all(running.map((child) => children.stop(child)));
    },
  };
}

/** Nodes for the length of `use`. They stop in order also when it fails, which writes their profiles; then their data is removed. */
export async function withMemdb<Result>(
  children: Children,
  options: MemdbOptions,
  use: (memdb: MemdbPeer) => Promise<Result>,
): Promise<Result> {
  const memdb = await startMemdb(children, options);
  try {
    return await use(memdb);
  } finally {
    await memdb.stop();
    for (const directory of memdb.dataDirectories) rmSync(directory, { recursive: true, force: true });
  }
}

/** A figure of a node's `/metrics`. @throws Error when it has none of that name. */
export async function memdbMetric(httpPort: number, name: string, ca?: string): Promise<number> {
  const lines = (await textOf(await getPage(httpPort, '/metrics', ca)))
    .split('\n')
    .filter((line) => line.startsWith(name));
  const values = lines
    .filter((line) => /^[\s{]/.test(line.slice(name.length)))
    .map((line) => Number(line.split(' ').pop()));
  if (values.length === 0) throw new Error(`the node has no metric ${name}`);
  return values.reduce((sum, value) => sum + value, 0);
}

export async function isReady(httpPort: number, ca?: string): Promise<boolean> {
  try {
    return (await getPage(httpPort, '/readyz', ca)).resume().statusCode === 200;
  } catch {
    return false;
  }
}

function getPage(port: number, path: string, ca: string | undefined): Promise<IncomingMessage> {
  const options = { host: '127.0.0.1', port, path, agent: false };
  return new Promise((resolve, reject) => {
    const request =
      ca === undefined ? get(options, resolve) : getOverTls({ ...options, ca: readFileSync(ca) }, resolve);
    request.on('error', reject);
  });
}

/** The sum of a metric over all nodes. Its name is without `memdb_`. */
export async function memdbTotal({ httpPorts, ca }: MemdbPeer, metric: string): Promise<number> {
  const figures = await Promise.all(httpPorts.map((port) => memdbMetric(port, `memdb_${metric}`, ca)));
  return figures.reduce((sum, figure) => sum + figure, 0);
}

/** As a user starts it; a profile is asked of the runtime, which then has to be started by name. */
export function commandFor(
  profileDirectory: string | undefined,
  checkout: string = CHECKOUT,
): readonly [string, ...string[]] {
  const bin = join(checkout, 'bin/memdb.js');
  if (profileDirectory === undefined) return [bin];
  return [process.execPath, '--cpu-prof', `--cpu-prof-dir=${profileDirectory}`, bin];
}
