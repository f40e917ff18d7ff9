import { type Client, createClient } from '@memdb/client';
import { byteText, decodeResp, type RespValue, textBytes } from '@memdb/protocol';
import type { PartOptions } from '../../src/backup/contents/restore-part.js';
import type { Decryption } from '../../src/backup/history/age.js';
import { DirectoryStore } from '../../src/backup/history/directory-store.js';
import { History, type PointChoice, type Target } from '../../src/backup/history/history.js';
import { withLocalBackup } from '../../src/backup/history/read-restore-point.js';
import {
  type BackupSource,
  type RestoreOptions,
  type RestoreResult,
  restoreApplication,
  restoreBackup,
  restoreSecrets,
} from '../../src/backup/restore/restore-backup.js';
import { type BackUpOptions, type BackUpResult, backUp } from '../../src/backup/take/back-up.js';
import { commandsFor } from '../../src/cli/command-table.js';
import { addressIn } from '../../src/migrate/key-address.js';
import { scanDatabase } from '../../src/migrate/target/scan-database.js';
import { databaseKeyPrefix, isAtomicDatabase } from '../../src/model/database-prefix.js';
import { type Grants, Rights } from '../../src/model/rights.js';
import type { WithUrls } from '../../src/provisioning/applications.js';
import type { CliIo } from '../../src/terminal/cli-io.js';
import { applicationClient } from '../harness/simulator/actors/client/application-access.js';
import { runCommand } from '../harness/simulator/actors/command-line.js';
import { SIM_PORT, SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { type SimPorts, SimWorld } from '../harness/simulator/world/sim-world.js';
import { MemoryBucket, memoryScratchFile, type RequestGate } from '../harness/support/memory-store.js';
import { TEST_KEYS, TEST_NODE_KEYS } from '../harness/support/test-keys.js';

export interface StageRestore extends Partial<RestoreOptions> {
  readonly target?: Target;
  readonly at?: PointChoice;
  readonly decryption?: Decryption;
  readonly app?: string;
  readonly partOfApp?: PartOptions;
  /** The manifest names no application, as in release 0.6.0. */
  readonly hasOldManifest?: boolean;
}

const TIMEOUT_MS = 5000;

const shown = (reply: RespValue): unknown =>
  reply instanceof Uint8Array ? byteText(reply) : Array.isArray(reply) ? reply.map(shown) : reply;

/** A simulated cluster, with a bucket and a directory for its backups. */
export class BackupStage {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly ports: SimPorts;
  readonly db: Client;
  readonly bucket: MemoryBucket = new MemoryBucket();
  readonly directory: Target;
  readonly warnings: string[] = [];
  readonly #rights: Map<string, Rights> = new Map();
  #runs = 0;

  constructor(seed = 1, options: Partial<SimClusterOptions> = {}) {
    this.world = new SimWorld(seed);
    const keys: typeof TEST_NODE_KEYS = {
      ...TEST_NODE_KEYS,
      secret: (role, id) => (this.#rights.has(id) ? TEST_KEYS.client.secret : TEST_NODE_KEYS.secret(role, id)),
      rights: (id) => this.#rights.get(id),
    };
    const sizes = { nodes: 1, partitions: 4, segmentBytes: 128 * 1024, valueBytesMax: 32 * 1024 };
    this.cluster = new SimCluster(this.world, { ...sizes, keysOf: () => keys, ...options });
    this.cluster.start();
    this.cluster.awaitReady();
    this.ports = this.world.createPorts('operator');
    this.db = this.#connect(TEST_KEYS.client.id);
    this.directory = { name: 'B', store: new DirectoryStore(this.ports.disk), disk: this.ports.disk };
  }

  /** A client whose access key has only these rights. */
  withGrants(grants: Grants): Client {
    const id = `key-${this.#rights.size}`;
    this.#rights.set(id, new Rights(id, grants));
    return this.#connect(id);
  }

  /** The same, once it is connected. */
  async restricted(grants: Grants): Promise<Client> {
    const client = this.withGrants(grants);
    await this.settle(client.ready());
    return client;
  }

  adminClient(): Client {
    const seeds = this.cluster.names.map((host) => ({ host, port: SIM_PORT }));
    return createClient({ ports: this.ports, seeds, key: TEST_KEYS.admin, role: 'admin', timeoutMs: TIMEOUT_MS });
  }

  async admin(): Promise<Client> {
    const client = this.adminClient();
    await this.settle(client.ready());
    return client;
  }

  /** Runs `memdb` with an admin key, or with the URL of an application. Every directory that it opens is `directory`. */
  async beginMemdb(
    words: string | readonly string[],
    io: Partial<CliIo> = {},
    access?: WithUrls,
  ): Promise<{ code: number; text: string }> {
    const all = typeof words === 'string' ? words.split(' ') : words;
    const { ports } = this;
    const connect = async (): Promise<Client> => {
      const client = access
        ? applicationClient(this.cluster, ports, access, { timeoutMs: TIMEOUT_MS })
        : this.adminClient();
      await client.ready();
      return client;
    };
    const ownIo = {
      ...(access && { environment: { MEMDB_URL: access.clientUrl } }),
      nowMs: () => ports.clock.wallMs(),
      openDirectory: () => ports.disk,
      readFileIfExists: () => undefined,
      ...io,
    };
    return runCommand(ports, connect, [...(await commandsFor(all))], all, ownIo);
  }

  async memdb(...words: Parameters<BackupStage['beginMemdb']>): ReturnType<BackupStage['beginMemdb']> {
    await commandsFor(typeof words[0] === 'string' ? words[0].split(' ') : words[0]);
    return this.settle(this.beginMemdb(...words));
  }

  settle<Result>(promise: Promise<Result>): Promise<Result> {
    return this.world.settle(promise, this.world.nowMs + 600_000);
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.ports.timers.start(ms, resolve));
  }

  target(gate?: RequestGate): Target {
    return { name: 's3://b', store: this.bucket.store(gate) };
  }

  /** Sends a Redis command whose first argument is its key. */
  async call(database: number, name: string, ...words: string[]): Promise<unknown> {
    const [first, ...rest] = words.map(textBytes);
    const key = first && addressIn(database, first).key;
    const stored = isAtomicDatabase(database) ? databaseKeyPrefix(database) : key;
    const { replies } = await this.db.relayCommands(stored, [[textBytes(name), ...(key ? [key] : []), ...rest]], true);
    return shown(decodeResp(replies[0]));
  }

  run(database: number, name: string, ...words: string[]): Promise<unknown> {
    return this.settle(this.call(database, name, ...words));
  }

  /** Sets the keys `prefix` + 0 and so on. */
  async fill(database: number, prefix: string, count: number, value = 'v'): Promise<void> {
    await this.settle(
      Promise.all(Array.from({ length: count }, (_, at) => this.call(database, 'set', prefix + at, value))),
    );
  }

  /** Each string of a database, and the length of each list. */
  contents(database: number): Promise<Record<string, unknown>> {
    const read = async (): Promise<Record<string, unknown>> => {
      const names: string[] = [];
      for await (const name of scanDatabase(this.db, database, '', TIMEOUT_MS)) names.push(byteText(name));
      const valueOfKey = (name: string) => this.call(database, name.endsWith('list') ? 'llen' : 'get', name);
      return Object.fromEntries(await Promise.all(names.map(async (name) => [name, await valueOfKey(name)])));
    };
    return this.settle(read());
  }

  /** Begins a backup, by default into the bucket. */
  async beginBackup(options: Partial<BackUpOptions> = {}): Promise<BackUpResult> {
    await this.db.ready();
    const pause = (ms: number): Promise<void> => this.pause(ms);
    return backUp({ ...this.#shared(), client: this.db, target: this.target(), pause, ...options });
  }

  backup(options: Partial<BackUpOptions> = {}): Promise<BackUpResult> {
    return this.settle(this.beginBackup(options));
  }

  /** Begins a restore, by default of the bucket's newest restore point. */
  async beginRestore({
    target = this.target(),
    at,
    decryption,
    app,
    partOfApp,
    hasOldManifest,
    ...options
  }: StageRestore = {}): Promise<RestoreResult> {
    await this.db.ready();
    const history = await History.require(target);
    const shared = this.#shared();
    const point = await history.choose(at);
    const source: BackupSource = {
      manifest: hasOldManifest ? { ...point, applications: undefined } : point,
      open: (work) => withLocalBackup(history, point, { ...shared, decryption }, work),
    };
    const all: RestoreOptions = {
      ...shared,
      client: this.db,
      existing: 'refuse',
      indexBytesMax: 2 ** 20,
      pause: (ms) => this.pause(ms),
      ...options,
    };
    return app === undefined ? restoreBackup(source, all) : restoreApplication(app, source, all, partOfApp);
  }

  /** Gives applications the secrets of the bucket's newest restore point back. */
  async restoreSecrets(client: Client, app: string | undefined): Promise<string[]> {
    const history = await History.require(this.target());
    const [manifest, shared] = [await history.choose(undefined), this.#shared()];
    const source: BackupSource = { manifest, open: (work) => withLocalBackup(history, manifest, shared, work) };
    return restoreSecrets(source, app, { ...shared, client, pause: (ms) => this.pause(ms) });
  }

  restore(options: StageRestore = {}): Promise<RestoreResult> {
    return this.settle(this.beginRestore(options));
  }

  /** The number of keys in each restore point, found by reading it whole. */
  async keysById(target: Target = this.target()): Promise<Record<number, number>> {
    const keys: Record<number, number> = {};
    for (const id of (await History.read(target)).ids)
      keys[id] = (await this.restore({ target, at: { id }, client: undefined })).keys;
    return keys;
  }

  #shared() {
    const onWarning = (text: string): void => void this.warnings.push(text);
    return {
      run: `${++this.#runs}`,
      nowMs: () => this.ports.clock.wallMs(),
      timeoutMs: TIMEOUT_MS,
      onProgress: () => {},
      onWarning,
      openSpool: memoryScratchFile,
    };
  }

  #connect(id: string): Client {
    const seeds = this.cluster.names.map((host) => ({ host, port: SIM_PORT }));
    return createClient({ ports: this.ports, seeds, key: { ...TEST_KEYS.client, id }, timeoutMs: TIMEOUT_MS });
  }
}

/** A gate that stops the first request for which `isMeant` holds, before it takes effect, until `resume` is called. */
export function stopAt(isMeant: (request: string, name: string) => boolean): {
  readonly gate: RequestGate;
  readonly reached: Promise<void>;
  readonly resume: () => void;
} {
  let [onReached, resume] = [(): void => {}, (): void => {}];
  const reached = new Promise<void>((resolve) => {
    onReached = resolve;
  });
  const resumed = new Promise<void>((resolve) => {
    resume = resolve;
  });
  const gate: RequestGate = async (request, name, isDone) => {
    if (isDone || !isMeant(request, name)) return;
    onReached();
    await resumed;
  };
  return { gate, reached, resume };
}
