import { createPublicKey, diffieHellman, generateKeyPairSync, type KeyObject, randomFillSync } from 'node:crypto';
import type { Random } from '../../ports/random.js';

/** How many random 32-bit words to fetch from the system at once. A call's overhead equals thousands of words. */
const PREFETCHED_WORDS = 1024;

/** The operating system's cryptographic generator. */
export class SystemRandom implements Random {
  readonly #words: Uint32Array<ArrayBuffer> = new Uint32Array(PREFETCHED_WORDS);
  #next: number = PREFETCHED_WORDS;

  uint32(): number {
    if (this.#next === PREFETCHED_WORDS) {
      randomFillSync(this.#words);
      this.#next = 0;
    }
    return this.#words[this.#next++];
  }

  fill(bytes: Uint8Array): void {
    randomFillSync(bytes);
  }
}

const KEY_BYTES = 32;

/** `generateKeyPairSync`, typed for the overload that encodes only the public key, which Node.js's types omit. */
const generatePair = generateKeyPairSync as unknown as (
  type: 'x25519',
  options: { readonly publicKeyEncoding: { readonly format: 'jwk' } },
) => { readonly publicKey: { readonly x: string }; readonly privateKey: KeyObject };

/** One side's ephemeral key pair, for one handshake. */
export interface SystemKeyPair {
  readonly publicKey: Uint8Array;
  readonly agree: (otherPublicKey: Uint8Array) => Uint8Array;
}

/**
 * The protocol's `KeyAgreement` on the runtime's X25519. The secret key never leaves the runtime.
 */
export class SystemKeyAgreement {
  newPair(): SystemKeyPair {
    // Do not call `export` afterwards: Node.js deadlocks if the key's generation job is collected during that call.
    const own = generatePair('x25519', { publicKeyEncoding: { format: 'jwk' } });
    const { x } = own.publicKey;
    return {
      publicKey: new Uint8Array(Buffer.from(x, 'base64url')),
      agree: (otherPublicKey) => {
        const other = Buffer.from(otherPublicKey).toString('base64url');
        const publicKey = createPublicKey({ key: { kty: 'OKP', crv: 'X25519', x: other }, format: 'jwk' });
        try {
          return new Uint8Array(diffieHellman({ privateKey: own.privateKey, publicKey }));
        } catch (error) {
          // It refuses a key of low order, where the secret would be all zeros.
          if ((error as NodeJS.ErrnoException).code === 'ERR_OSSL_FAILED_DURING_DERIVATION')
            return new Uint8Array(KEY_BYTES);
          throw error;
        }
      },
    };
  }
}
