import { hash } from 'node:crypto';
import type { KeyAgreement } from '@memdb/protocol';
import nacl from 'tweetnacl';

/**
 * Replaces tweetnacl's SHA-512 by that of Node.js, and its key agreement by an insecure stand-in that gives both sides
 * the same secret. X25519 in JavaScript would take more than half of a simulation's time, because nodes and clients
 * connect often. The real functions are tested in test/protocol/handshake-server.property.test.ts.
 */
export function useFastCrypto(): void {
  nacl.hash = Object.assign((message: Uint8Array) => sha512(message), { hashLength: 64 });
  nacl.box.keyPair.fromSecretKey = (secretKey): nacl.BoxKeyPair => ({ secretKey, publicKey: publicKeyOf(secretKey) });
  nacl.scalarMult = Object.assign(
    (secretKey: Uint8Array, otherPublicKey: Uint8Array) => agree(publicKeyOf(secretKey), otherPublicKey),
    { base: nacl.scalarMult.base, scalarLength: 32, groupElementLength: 32 },
  );
}

/** Like the protocol's key agreement, but calls `compute` for each key pair so that it can cost virtual time. */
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
