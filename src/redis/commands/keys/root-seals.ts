import { createHmac, timingSafeEqual } from 'node:crypto';
import { byteText, textBytes } from '@memdb/protocol';

/** The keys that the nodes have among themselves. */
interface PeerKeys {
  secret(role: 'node', id: string): Uint8Array | undefined;
  preferred(role: 'node'): { readonly id: string; readonly secret: Uint8Array } | undefined;
}

const LABEL = 'memdb root seal';

/**
 * A root names its pages, so whoever may store a root of their own making can read any collection. A restricted key may
 * therefore adopt only a root with a seal, which a node gives with the root of a key that was read by right.
 */
export class RootSeals {
  readonly #keys: PeerKeys;

  constructor(keys: PeerKeys) {
    this.#keys = keys;
  }

  /** The seal begins with the id of its node key, since nodes prefer different ones during a rotation. */
  sealOf(root: Uint8Array): Uint8Array {
    const key = this.#keys.preferred('node');
    if (key === undefined) throw new Error('invariant: a node has a key of role node');
    return seal(key.id, key.secret, root);
  }

  isSealed(root: Uint8Array, args: Uint8Array): boolean {
    const [id] = byteText(args).split(' ', 1);
    const secret = this.#keys.secret('node', id);
    const expected = secret && seal(id, secret, root);
    return expected?.length === args.length && timingSafeEqual(expected, args);
  }
}

function seal(id: string, secret: Uint8Array, root: Uint8Array): Uint8Array {
  return textBytes(`${id} ${createHmac('sha256', secret).update(LABEL).update(root).digest('base64url')}`);
}
