import { type Client, type CreateClientOptions, createClient } from '@memdb/client';
import { TEST_KEYS } from '../../support/test-keys.js';
import { SIM_PORT, type SimCluster } from '../world/sim-cluster.js';
import type { SimPorts, SimWorld } from '../world/sim-world.js';
import { BareClient, type BareReply } from './bare-client.js';
import type { Tenancy } from './tenancy.js';

/** The shortest time between two dials of one node. */
const REDIAL_MS = 50;
/** Interval at which a request checks whether its reply can still come. */
const POLL_MS = 50;

/** A client of the library, with all nodes of the cluster as its seeds. */
export function libraryClient(cluster: SimCluster, ports: SimPorts, options: Partial<CreateClientOptions>): Client {
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  return createClient({ ports, seeds, key: TEST_KEYS.client, ...options });
}

/** The bare connections of one client process: at most one to each node, dialled on demand. */
export class BareConnections {
  readonly #world: SimWorld;
  readonly #ports: SimPorts;
  readonly #key: Tenancy['key'];
  readonly #connections: Map<string, BareClient> = new Map();
  readonly #dialledMs: Map<string, number> = new Map();

  /** Starts the process `name`. */
  constructor(world: SimWorld, name: string, key: Tenancy['key'] = TEST_KEYS.client) {
    this.#key = key;
    this.#world = world;
    this.#ports = world.createPorts(name);
  }

  /** The connection to a node if it is ready. Dials if there is none, and passes the new one to `onDial`. */
  to(node: string, onDial?: (connection: BareClient) => void): BareClient | undefined {
    const known = this.#connections.get(node);
    if (known !== undefined && !known.closed) return known.ready ? known : undefined;
    const { nowMs } = this.#world;
    if (nowMs - (this.#dialledMs.get(node) ?? -REDIAL_MS) < REDIAL_MS) return undefined;
    this.#dialledMs.set(node, nowMs);
    const connection = new BareClient(this.#ports, { host: node, port: SIM_PORT }, this.#key);
    this.#connections.set(node, connection);
    onDial?.(connection);
    return undefined;
  }

  /** Stops using the connection to a node, without closing it. */
  forget(node: string): void {
    this.#connections.delete(node);
  }
}

/**
 * Returns the callback for a request on `connection`. Calls `done` exactly once: with the reply, or with undefined when
 * the connection has closed or `withinMs` have passed.
 */
export function replyOrLoss(
  world: SimWorld,
  connection: BareClient,
  withinMs: number,
  done: (reply: BareReply | undefined) => void,
): (reply: BareReply) => void {
  const deadlineMs = world.nowMs + withinMs;
  let isOver = false;
  const end = (reply: BareReply | undefined): void => {
    if (isOver) return;
    isOver = true;
    done(reply);
  };
  const poll = (): void => {
    if (isOver) return;
    if (connection.closed || world.nowMs > deadlineMs) end(undefined);
    else world.at(world.nowMs + POLL_MS, poll);
  };
  world.at(world.nowMs + POLL_MS, poll);
  return end;
}
