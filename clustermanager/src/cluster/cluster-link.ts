import { type Client, connect, MemDbError } from '@memdb/client';
import type { ManagerOptions, SharedKey } from '../options.js';
import { type World, waitFor } from '../platform/world.js';

/** Timeout of one attempt to reach the first node. */
const CONNECT_TIMEOUT_MS = 3000;
const RETRY_MS = 500;
const OPERATION_TIMEOUT_MS = 2000;
/** Authentication failures this soon after switching keys are attributed to the previous key. */
const KEY_SWITCH_GRACE_MS = 250;

export interface ClusterLinkOptions extends Pick<ManagerOptions, 'seeds' | 'nodeTls'> {
  readonly role: 'admin' | 'client';
  /** The access keys for this connection's role, the preferred one first. */
  readonly keys: readonly SharedKey[];
  readonly onConnected?: (client: Client) => void;
}

/**
 * The manager's client of the cluster, for one role. It retries until a node answers. From then on the client follows
 * the topology by itself, and works while any node is up. When a node refuses a key, the link tries the next one.
 */
export class ClusterLink {
  readonly #options: ClusterLinkOptions;
  readonly #world: World;
  /** The access keys to authenticate with. The first one is in use. */
  #keys: readonly SharedKey[];
  #keyChangedAtMs: number = Number.NEGATIVE_INFINITY;
  #client: Client | undefined;
  #lastError = 'no node has answered yet';
  readonly #waiting: Set<() => void> = new Set();
  #isClosed = false;
  #stopTimer: () => void = () => {};

  constructor(options: ClusterLinkOptions, world: World) {
    this.#options = options;
    this.#keys = options.keys;
    this.#world = world;
  }

  /** The connected client; undefined until a node has answered, and while there is no access key. */
  get client(): Client | undefined {
    return this.#client;
  }

  get hasKey(): boolean {
    return this.#keys.length > 0;
  }

  /** Whether the link authenticates with this key now. */
  usesKey(key: SharedKey): boolean {
    return isSameKey(this.#keys[0], key);
  }

  /** Why the manager has not connected to the cluster yet. */
  get lastError(): string {
    return this.hasKey ? this.#lastError : `the keys file has no key of role ${this.#options.role}`;
  }

  /** The connected client. Throws MemDbError `unavailable` if the manager has not connected to the cluster yet. */
  get open(): Client {
    if (this.#client !== undefined) return this.#client;
    throw new MemDbError('unavailable', `The manager has not reached any node yet: ${this.lastError}`, {
      outcome: 'not-applied',
    });
  }

  /**
   * Returns the connected client. Waits briefly for the first connection, as nodes and managers often start together.
   */
  async opened(waitMs: number = OPERATION_TIMEOUT_MS): Promise<Client> {
    if (this.#client !== undefined) return this.#client;
    const { promise: connected, resolve: wake } = Promise.withResolvers<void>();
    this.#waiting.add(wake);
    await waitFor(this.#world, connected, waitMs);
    this.#waiting.delete(wake);
    return this.open;
  }

  start(): void {
    void this.#connect();
  }

  /** Replaces the access keys and reconnects with the first. With an empty list it disconnects until keys are set. */
  setKeys(keys: readonly SharedKey[]): void {
    const [before] = this.#keys;
    const [key] = keys;
    this.#keys = keys;
    if (this.#client === undefined || isSameKey(key, before)) return;
    if (key !== undefined) {
      this.#keyChangedAtMs = this.#world.monotonicMs();
      this.#client.useKey(key);
      return;
    }
    void this.#client.close();
    this.#client = undefined;
    this.start();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopTimer();
    await this.#client?.close();
  }

  async #connect(): Promise<void> {
    const { seeds, nodeTls, role, onConnected } = this.#options;
    const [key] = this.#keys;
    const options = { connectTimeoutMs: CONNECT_TIMEOUT_MS, timeoutMs: OPERATION_TIMEOUT_MS, tls: nodeTls ?? false };
    const isOfDashboard = role === 'admin';
    const target = { seeds, role, ...options, inspects: isOfDashboard, waitForMajority: !isOfDashboard };
    const client = key && (await connect({ ...target, key }).catch((error) => this.#onError(error)));
    if (client && !this.#isClosed && isSameKey(key, this.#keys[0])) {
      this.#client = client;
      client.on('error', (error) => this.#onError(error));
      for (const wake of this.#waiting) wake();
      onConnected?.(client);
      return;
    }
    await client?.close();
    if (!this.#isClosed) this.#stopTimer = this.#world.after(RETRY_MS, () => this.start());
  }

  #onError(error: unknown): undefined {
    this.#lastError = error instanceof Error ? error.message : String(error);
    const isRefused = error instanceof MemDbError && error.code === 'authentication-failed';
    if (!isRefused || !this.hasKey || this.#world.monotonicMs() - this.#keyChangedAtMs < KEY_SWITCH_GRACE_MS) return;
    this.setKeys([...this.#keys.slice(1), ...this.#keys.slice(0, 1)]);
  }
}

function isSameKey(a: SharedKey | undefined, b: SharedKey | undefined): boolean {
  return a !== undefined && a.id === b?.id && Buffer.compare(a.secret, b.secret) === 0;
}
