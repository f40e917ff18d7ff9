import { Role } from '@memdb/protocol';
import type { NodeKey } from '../../../../src/cluster/links/link-key.js';
import type { NodeKeys } from '../../../../src/node/options.js';
import { TEST_KEYS, TEST_NODE_KEYS } from '../../support/test-keys.js';
import type { SimCluster } from '../world/sim-cluster.js';

/** The keys files of all nodes, in which an operator rotates the `node` key as docs/reference/rights.md#rotate-keys says. */
export class NodeKeyFiles {
  readonly #files: Map<string, readonly NodeKey[]> = new Map();
  #newest: NodeKey = TEST_KEYS.node;

  readonly keysOf = (name: string): NodeKeys => {
    const file = (): readonly NodeKey[] => this.#files.get(name) ?? [TEST_KEYS.node];
    return {
      ...TEST_NODE_KEYS,
      secret: (role, id) =>
        role === 'node' ? file().find((key) => key.id === id)?.secret : TEST_NODE_KEYS.secret(role, id),
      preferred: (role) => (role === 'node' ? file()[0] : TEST_NODE_KEYS.preferred(role)),
    };
  };

  /** Schedules the three steps within `lengthMs`. Each node reads each step at a moment of its own. */
  rotate(cluster: SimCluster, lengthMs: number, isOnlyLastStep = false): void {
    const { world } = cluster;
    const old = this.#newest;
    const next = { id: `peers-${old.secret[0]}`, secret: old.secret.map((byte) => byte + 1) };
    const random = world.random.fork(next.id);
    this.#newest = next;
    for (const [step, keys] of [[old, next], [next, old], [next]].entries()) {
      if (isOnlyLastStep && keys.includes(old)) continue;
      for (const name of cluster.names) {
        world.at(world.nowMs + (random.between(step, step + 1) * lengthMs) / 3, () => {
          this.#files.set(name, keys);
          if (world.isRunning(name)) cluster.reload(name);
        });
      }
    }
  }

  /** A sentence for each end of a connection between nodes that still has a removed key. */
  usesOfRemovedKeys(cluster: SimCluster): string[] {
    return cluster.names
      .filter((name) => cluster.world.isRunning(name))
      .flatMap((name) => {
        const { server, membership } = cluster.node(name);
        const incoming = [...(server?.sessions ?? [])].flatMap(({ role, keyId }) => (role === Role.node ? keyId : []));
        const outgoing = (membership?.links ?? []).flatMap((link) => link?.key?.proven.id ?? []);
        const removed = [...incoming, ...outgoing].filter((id) => id !== this.#newest.id);
        return removed.map((id) => `${name} has a connection with the removed key ${id}`);
      });
  }
}
