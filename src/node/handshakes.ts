import type {
  ClientHandshakeOptions,
  KeyAgreement,
  ServerHandshakeOptions,
  ServerHandshakeResult,
} from '@memdb/protocol';
import { parseUuid, Role, roleName } from '@memdb/protocol';
import { formatAddress } from '../ports/address.js';
import type { Random } from '../ports/random.js';
import type { Address } from '../ports/transport.js';
import type { Identity } from './identity.js';
import type { NodeKeys } from './options.js';

export interface NodeHandshakesOptions {
  readonly identity: () => Identity;
  readonly keys: NodeKeys;
  readonly random: Random;
  readonly keyAgreement: KeyAgreement | undefined;
  /** Undefined before founding. */
  readonly clusterId: () => Uint8Array | undefined;
  /** Number in the topology; 0 before founding. */
  readonly number: () => number;
  /** Why a node that proved its key is not let in; undefined when it is. */
  readonly refuses: (peer: ServerHandshakeResult) => string | undefined;
  /** Where the node is reached. */
  readonly address: () => Address;
  /** Protocol versions; default: that of this program alone. */
  readonly versions: { readonly min: number; readonly max: number } | undefined;
  /** Bits of `Feature`. */
  readonly features: number;
}

/** How a node introduces itself to the nodes that it dials, and to the nodes and clients that dial it. */
export class NodeHandshakes {
  readonly #options: NodeHandshakesOptions;

  constructor(options: NodeHandshakesOptions) {
    this.#options = options;
  }

  /** For a connection to a peer. Throws when there is no key for that, and says how to make one. */
  toPeer(): ClientHandshakeOptions {
    const key = this.#options.keys.preferred('node');
    if (key === undefined)
      throw new Error('auth.keys_file holds no key of role "node"; make one: memdb keygen --role node');
    return {
      role: Role.node,
      keyId: key.id,
      secret: key.secret,
      advertisedAddress: formatAddress(this.#options.address()),
      ...this.#common(),
    };
  }

  /** For a connection that was accepted. */
  asServer(): ServerHandshakeOptions {
    return {
      keys: (role, keyId) => this.#secretOf(role, keyId),
      isOfOtherRole: (role, keyId) => this.#options.keys.secret(roleName(role), keyId) === undefined,
      nodeNumber: this.#options.number(),
      refuses: this.#options.refuses,
      ...this.#common(),
    };
  }

  /**
   * No URL says which role its key has, so commands begin as a client, and an administrator's key is refused for that.
   * The node checks the key all the same, since a caller that has a valid one is no cause for alarm.
   */
  #secretOf(role: Role, keyId: string): Uint8Array | undefined {
    const { keys } = this.#options;
    return keys.secret(roleName(role), keyId) ?? (role === Role.client ? keys.secret('admin', keyId) : undefined);
  }

  #common(): Pick<
    ClientHandshakeOptions & ServerHandshakeOptions,
    'clusterId' | 'features' | 'random' | 'keyAgreement' | 'identity' | 'generation' | 'bootNonce' | 'versions'
  > {
    const { random, keyAgreement, clusterId, versions, features } = this.#options;
    const { uuid, generation, bootNonce } = this.#options.identity();
    return {
      clusterId: clusterId() ?? new Uint8Array(16),
      features,
      random: (bytes) => random.fill(bytes),
      keyAgreement,
      identity: parseUuid(uuid),
      generation,
      bootNonce,
      versions,
    };
  }
}
