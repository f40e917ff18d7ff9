import { hash } from 'node:crypto';
import type { KeyAgreement } from '@memdb/protocol';
import nacl from 'tweetnacl';

/**
 * X25519 in JavaScript would take more than half of the time of a simulation, because nodes and clients connect all the time.
 * A process that makes a `SimWorld` therefore has SHA-512 of Node.js in the place of tweetnacl's, and a stand-in for the key
 * agreement: both sides reach the same secret, each from the public key of the other. The real ones are tested where the
 * handshake is (test/property/protocol-handshake.test.ts).
 */
export function useFastCrypto(): void {
  nacl.hash = Object.assign((message: Uint8Array) => sha512(message), { hashLength: 64 });
  nacl.box.keyPair.fromSecretKey = (secretKey): nacl.BoxKeyPair => ({ secretKey, publicKey: publicKeyOf(secretKey) });
  nacl.scalarMult = Object.assign(
    (secretKey: Uint8Array, otherPublicKey: Uint8Array) => agree(publicKeyOf(secretKey), otherPublicKey),
    { base: nacl.scalarMult.base, scalarLength: 32, groupElementLength: 32 },
  );
}

/** As the protocol's own; `compute` is called for each pair, to make it cost time. */
export function simKeyAgreement(compute: () => void): KeyAgreement {
  return {
    newPair(random) {
      compute();
      const secretKey = new Uint8Array(32);
      random(secretKey);
      return {
        publicKey: nacl.box.keyPair.fromSecretKey(secretKey).publicKey,
        agree: (otherPublicKey) => nacl.scalarMult(secretKey, otherPublicKey),
      };
    },
  };
}

function sha512(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(hash('sha512', bytes, 'buffer'));
}

function publicKeyOf(secretKey: Uint8Array): Uint8Array {
  return sha512(secretKey).slice(0, 32);
}

function agree(own: Uint8Array, other: Uint8Array): Uint8Array {
  return sha512(Buffer.concat([own, other].sort(Buffer.compare))).slice(0, 32);
}
