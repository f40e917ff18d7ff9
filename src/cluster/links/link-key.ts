import { createHmac, timingSafeEqual } from 'node:crypto';
import { type BodyReader, BodyWriter } from '@memdb/protocol';
import { isSameSecret } from '../../model/same-secret.js';

/** An access key of the role `node`. */
export interface NodeKey {
  readonly id: string;
  readonly secret: Uint8Array;
}

const PROOF_BYTES = 32;
const KEY_ID_BYTES_MAX = 64;

/**
 * The access key that authenticates one connection to a peer, at the dialing side. With `rekey` both sides prove
 * another key while the connection stays in use (PROTOCOL.md, "Changing the key").
 */
export class LinkKey {
  #proven: NodeKey;
  #offered: NodeKey | undefined;
  readonly #handshake: { readonly transcript: Uint8Array };

  constructor(key: NodeKey, handshake: { readonly transcript: Uint8Array }) {
    this.#proven = key;
    this.#handshake = handshake;
  }

  get proven(): NodeKey {
    return this.#proven;
  }

  /** Whether both sides are known to use this key. After an unanswered offer, the peer may use the offered one. */
  isSettledOn({ id, secret }: NodeKey): boolean {
    return this.#offered === undefined && this.#proven.id === id && isSameSecret(this.#proven.secret, secret);
  }

  /** Returns the body of a `rekey` request. */
  offer(key: NodeKey): Uint8Array {
    this.#offered = key;
    return new BodyWriter()
      .string(key.id)
      .bytes(proofOf('client', key, this.#handshake.transcript))
      .finish();
  }

  /** Takes the body of a `rekey` reply. One that does not prove the last offered key changes nothing. */
  onReply(proof: Uint8Array): void {
    const key = this.#offered;
    if (key === undefined || !isSameProof(proof, proofOf('server', key, this.#handshake.transcript))) return;
    this.#proven = key;
    this.#offered = undefined;
  }
}

/** The key that a `rekey` request proves, and the body of the reply; undefined if it proves none that this node has. */
export function acceptKeyOffer(
  request: BodyReader,
  transcript: Uint8Array,
  secretOf: (id: string) => Uint8Array | undefined,
): { readonly key: NodeKey; readonly reply: Uint8Array } | undefined {
  const id = request.string(KEY_ID_BYTES_MAX, 'key id');
  const proof = request.bytes(PROOF_BYTES, 'proof');
  request.finish();
  const secret = secretOf(id);
  if (secret === undefined) return undefined;
  const key = { id, secret };
  if (!isSameProof(proof, proofOf('client', key, transcript))) return undefined;
  return { key, reply: proofOf('server', key, transcript) };
}

/** A proof holds for one side of one connection, so it can be neither reflected nor replayed on another. */
function proofOf(side: 'client' | 'server', { id, secret }: NodeKey, transcript: Uint8Array): Uint8Array {
  return createHmac('sha256', secret).update(`memdb rekey ${side}`).update(transcript).update(id).digest();
}

function isSameProof(received: Uint8Array, expected: Uint8Array): boolean {
  return received.length === expected.length && timingSafeEqual(received, expected);
}
