import { type Client, connect, MemDbError } from '@memdb/client';
import type { ManagerOptions, SharedKey } from '../options.js';
import { type World, waitFor } from '../platform/world.js';

/** Timeout of one attempt to reach the first node. */
const CONNECT_TIMEOUT_MS = 3000;
const RETRY_MS = 500;
const OPERATION_TIMEOUT_MS = 2000;

export interface ClusterLinkOptions extends Pick<ManagerOptions, 'seeds' | 'nodeTls'> {
  readonly role: 'admin' | 'client';
  /** A key of that role. */
  readonly key: SharedKey;
  readonly onConnected?: (client: Client) => void;
}

/**
 * The manager's client of the cluster, for one key. It retries until a node answers. From then on the client follows
 * the topology by itself, and works while any node is up.
 */
export class ClusterLink {
  readonly #options: ClusterLinkOptions;
  readonly #world: World;
  #client: Client | undefined;
  #lastError = 'no node has answered yet';
  #onFirst: (client: Client) => void = () => {};
  readonly #first: Promise<Client> = new Promise((resolve) => {
    this.#onFirst = resolve;
  });
  #isClosed = false;
  #stopTimer: () => void = () => {};

  constructor(options: ClusterLinkOptions, world: World) {
    this.#options = options;
    this.#world = world;
  }

  /** Undefined until a node answered for the first time. */
  get client(): Client | undefined {
    return this.#client;
  }

  /** Why there is no client yet. */
  get lastError(): string {
    return this.#lastError;
  }

  /** The client; throws `unavailable` while there is none. */
  get open(): Client {
    if (this.#client !== undefined) return this.#client;
    throw new MemDbError('unavailable', `The manager has not reached any node yet: ${this.#lastError}`, {
      outcome: 'not-applied',
    });
  }

  /** Like `open`, but waits up to an operation's timeout, since nodes and managers often start together. */
  async opened(): Promise<Client> {
    if (this.#client === undefined) await waitFor(this.#world, this.#first, OPERATION_TIMEOUT_MS);
    return this.open;
  }

  start(): void {
    void this.#connect();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopTimer();
    await this.#client?.close();
  }

  async #connect(): Promise<void> {
    const { seeds, nodeTls, key, role, onConnected } = this.#options;
    try {
      const client = await connect({
        seeds,
        key,
        role,
        connectTimeoutMs: CONNECT_TIMEOUT_MS,
        timeoutMs: OPERATION_TIMEOUT_MS,
        tls: nodeTls ?? false,
      });
      if (this.#isClosed) await client.close();
      else {
        this.#client = client;
        this.#onFirst(client);
        onConnected?.(client);
      }
    } catch (error) {
      this.#lastError = error instanceof Error ? error.message : String(error);
      if (!this.#isClosed) this.#stopTimer = this.#world.after(RETRY_MS, () => void this.#connect());
    }
  }
}
