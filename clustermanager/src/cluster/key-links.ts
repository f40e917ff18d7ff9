import type { ClientKey, ManagerOptions } from '../options.js';
import type { World } from '../platform/world.js';
import { ClusterLink } from './cluster-link.js';

/**
 * A client of the cluster for each client key whose tokens are in use. The nodes thus see the key that has logged in,
 * and check its rights as they do for any other connection.
 */
export class KeyLinks {
  readonly #options: Pick<ManagerOptions, 'seeds' | 'nodeTls'>;
  readonly #world: World;
  #keys: readonly ClientKey[];
  readonly #links: Map<string, ClusterLink> = new Map();

  constructor({ seeds, nodeTls, clientKeys }: Pick<ManagerOptions, 'seeds' | 'nodeTls' | 'clientKeys'>, world: World) {
    this.#options = { seeds, nodeTls };
    this.#keys = clientKeys;
    this.#world = world;
  }

  get hasKeys(): boolean {
    return this.#keys.length > 0;
  }

  /** The client key with this id; undefined if it was removed. */
  key(id: string): ClientKey | undefined {
    return this.#keys.find((key) => key.id === id);
  }

  /** The link of a key, which begins to connect at the first call. */
  linkOf(key: ClientKey): ClusterLink {
    let link = this.#links.get(key.id);
    if (link === undefined) {
      link = new ClusterLink({ ...this.#options, role: 'client', keys: this.#keysToTry(key) }, this.#world);
      this.#links.set(key.id, link);
      link.start();
    }
    return link;
  }

  /** Replaces the keys. A link stays only if it authenticates with the current version of its own key. */
  setKeys(keys: readonly ClientKey[]): void {
    this.#keys = keys;
    for (const [id, link] of this.#links) {
      const key = this.key(id);
      if (key !== undefined && link.usesKey(key)) link.setKeys(this.#keysToTry(key));
      else {
        this.#links.delete(id);
        void link.close();
      }
    }
  }

  async close(): Promise<void> {
    this.#keys = [];
    await Promise.all([...this.#links.values()].map((link) => link.close()));
  }

  /** During a rotation the nodes may not know a key yet. If it may do everything, another such key can stand in. */
  #keysToTry(key: ClientKey): readonly ClientKey[] {
    return key.isRestricted === true ? [key] : [key, ...unrestricted(this.#keys).filter((other) => other !== key)];
  }
}

/** The keys that may do everything. */
export function unrestricted(keys: readonly ClientKey[]): readonly ClientKey[] {
  return keys.filter(({ isRestricted }) => isRestricted !== true);
}
