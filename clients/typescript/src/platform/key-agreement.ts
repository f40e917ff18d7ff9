import { createPublicKey, diffieHellman, generateKeyPairSync, type KeyObject } from 'node:crypto';
import type { KeyAgreement } from '@memdb/protocol';

const KEY_BYTES = 32;

/** `generateKeyPairSync`, typed for the overload that encodes only the public key, which Node.js's types omit. */
const generatePair = generateKeyPairSync as unknown as (
  type: 'x25519',
  options: { readonly publicKeyEncoding: { readonly format: 'jwk' } },
) => { readonly publicKey: { readonly x: string }; readonly privateKey: KeyObject };

/** The runtime's X25519. The secret key never leaves the runtime. */
export class SystemKeyAgreement implements KeyAgreement {
  newPair(): ReturnType<KeyAgreement['newPair']> {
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
