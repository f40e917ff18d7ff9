import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, connect } from '@memdb/client';
import { newKey, writeKeysFile } from '../../../bench/servers/keys-file.js';
import { formatAddress, parseAddress } from '../../../src/ports/address.js';
import { redisPassword } from '../../../src/redis/endpoint/password.js';
import { freePorts, STRIDE } from '../e2e/free-ports.js';
import { type Program, startMemDb, temporaryDirectory } from '../e2e/memdb-process.js';
import type { Teardown } from '../e2e/teardown.js';

/** How one node of a `RealCluster` runs. */
export interface NodePlace {
  /** Default: loopback. */
  readonly host?: string;
  /** Default: a directory that is removed with the test. */
  readonly dataDir?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly through?: readonly string[];
  readonly checkout?: string;
}

export interface RealClusterOptions {
  readonly nodes: number;
  /** Those that form the cluster, and are started at first. Default: all. */
  readonly initialMembers?: number;
  readonly place?: (index: number) => NodePlace;
  /** More lines for `[storage]`. Segments are small, so that they roll over often under load. */
  readonly storage?: string;
  readonly sentinel?: boolean;
  /** Adds the key from which the secrets of applications are derived. */
  readonly hasApplications?: boolean;
  /** Opens the ports for clients of Redis Cluster, with these further lines for `[redis]`. */
  readonly redisCluster?: string;
}

/** One node as a process that can be ended and started again. */
export class RealServer {
  readonly configFile: string;
  /** The built checkout from which it starts next, if not this one. */
  checkout: string | undefined;
  readonly #t: Teardown;
  readonly #place: NodePlace;
  #program: Program | undefined;

  constructor(t: Teardown, configFile: string, place: NodePlace) {
    this.#t = t;
    this.configFile = configFile;
    this.#place = place;
    this.checkout = place.checkout;
  }

  get program(): Program {
    if (this.#program === undefined) throw new Error('the node was never started');
    return this.#program;
  }

  /** Starts the process without waiting for it to serve. */
  launch(): Program {
    const { environment, through } = this.#place;
    this.#program = startMemDb(this.#t, ['server', '--config', this.configFile], {
      directory: '/',
      checkout: this.checkout,
      environment,
      through,
    });
    return this.#program;
  }

  /** Resolves when it serves. */
  async start(): Promise<void> {
    await this.launch().logged('serving');
  }

  async kill(): Promise<void> {
    await this.program.kill();
  }
}

/** Nodes as processes on real files and sockets; gone when the test ends. */
export class RealCluster {
  readonly nodes: readonly RealServer[];
  readonly addresses: readonly string[];
  readonly keysFile: string;
  readonly #t: Teardown;
  readonly #secret: Readonly<Record<'client' | 'admin', string>>;

  private constructor(
    t: Teardown,
    nodes: readonly RealServer[],
    addresses: readonly string[],
    secret: Readonly<Record<'client' | 'admin', string>>,
    keysFile: string,
  ) {
    this.keysFile = keysFile;
    this.#t = t;
    this.nodes = nodes;
    this.addresses = addresses;
    this.#secret = secret;
  }

  /** Resolves when every initial member serves. */
  static async start(t: Teardown, options: RealClusterOptions): Promise<RealCluster> {
    const directory = temporaryDirectory(t);
    const ports: number[] = [];
    while (ports.length < options.nodes) {
      const length = Math.min(STRIDE, options.nodes - ports.length);
      const first = await freePorts(t, length);
      ports.push(...Array.from({ length }, (_, index) => first + index));
    }
    const places = Array.from({ length: options.nodes }, (_, index) => options.place?.(index) ?? {});
    const addresses = places.map((place, index) => `${place.host ?? '127.0.0.1'}:${ports[index]}`);
    const keysFile = join(directory, 'keys.toml');
    const [client, admin, node, apps] = ['client', 'admin', 'node', 'apps'].map((role) => newKey(role, `${role}s`));
    writeKeysFile(keysFile, [client, node, admin, ...(options.hasApplications === true ? [apps] : [])]);
    const initialMembers = options.initialMembers ?? options.nodes;
    const nodes = places.map((place, index) => {
      const home = join(directory, `node${index + 1}`);
      mkdirSync(home);
      const configFile = join(home, 'memdb.toml');
      writeFileSync(
        configFile,
        `[node]\ndata_dir = "${place.dataDir ?? join(home, 'data')}"\nlisten = "${addresses[index]}"\n` +
          `http = "off"\nhost = "node${index + 1}"\n[redis]\nlisten = "${redisAddress(addresses[index])}"\n` +
          `sentinel_listen = "${options.sentinel === true ? sentinelAddress(addresses[index]) : 'off'}"\n` +
          (options.redisCluster === undefined
            ? ''
            : `cluster_listen = "${clusterAddress(addresses[index])}"\n${options.redisCluster}`) +
          `[cluster]\nseeds = [${addresses.map((address) => `"${address}"`).join(', ')}]\n` +
          `founders = ${initialMembers}\nreplication_factor = ${Math.min(3, options.nodes)}\n` +
          (place.checkout === undefined ? 'bootstrap_wait = "0s"\n' : '') +
          (place.host === undefined ? '' : '[tls]\nplain = "accepted"\n') +
          `[auth]\nkeys_file = "${keysFile}"\n[storage]\nsegment_size = "1MiB"\n${options.storage ?? ''}[limits]\nmax_value = "64KiB"\n`,
      );
      return new RealServer(t, configFile, place);
    });
    await Promise.all(nodes.slice(0, initialMembers).map((node) => node.start()));
    return new RealCluster(t, nodes, addresses, { client: client.secret, admin: admin.secret }, keysFile);
  }

  get programs(): Program[] {
    return this.nodes.map((node) => node.program);
  }

  get sentinelAddresses(): string[] {
    return this.addresses.map(sentinelAddress);
  }

  get clusterAddresses(): string[] {
    return this.addresses.map(clusterAddress);
  }

  node(index: number): RealServer {
    const node = this.nodes[index];
    if (node === undefined) throw new Error(`there is no node ${index}`);
    return node;
  }

  url(role: 'client' | 'admin'): string {
    return `memdb://${role}s:${this.#secret[role]}@${this.addresses.join(',')}`;
  }

  /** Where clients of Redis connect to one node. */
  redisUrl(index: number): string {
    const password = redisPassword(Buffer.from(this.#secret.client, 'base64url'));
    return `redis://:${password}@${redisAddress(this.addresses[index])}`;
  }

  /** A client of all nodes; closed when the test ends. */
  async connect(options: { readonly timeoutMs?: number; readonly role?: 'client' | 'admin' } = {}): Promise<Client> {
    const url = this.url(options.role ?? 'client');
    const client = await connect(url, { timeoutMs: 2_000, connectTimeoutMs: 20_000, ...options });
    this.#t.teardown(() => client.close());
    return client;
  }
}

/** Uses the HTTP port, which is free because these nodes run no web server. */
function redisAddress(address: string): string {
  const { host, port } = parseAddress(address);
  return formatAddress({ host, port: port + 100 });
}

function sentinelAddress(address: string): string {
  const { host, port } = parseAddress(address);
  return formatAddress({ host, port: port + 300 });
}

function clusterAddress(address: string): string {
  const { host, port } = parseAddress(address);
  return formatAddress({ host, port: port + 450 });
}
