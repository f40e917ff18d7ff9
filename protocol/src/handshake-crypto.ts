import { TextEncoder } from 'node:util';
import nacl from 'tweetnacl';

/** Length in bytes of an access key's secret. */
export const SECRET_BYTES = 32;
export const PUBLIC_KEY_BYTES = 32;
export const NONCE_BYTES = 32;
export const PROOF_BYTES = 32;

const encoder = new TextEncoder();
const transcriptLabel = encoder.encode('memdb handshake v1');
const serverLabel = encoder.encode('server');
const clientLabel = encoder.encode('client');

/**
 * tweetnacl takes only instances of the global `Uint8Array`, which under jsdom a `Buffer` is not. `Buffer.concat` would also put secrets
 * into the pool that all small Buffers of the process share.
 */
function joined(...parts: Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/** One side's part of an X25519 agreement (RFC 7748), for one handshake. */
export interface KeyPair {
  readonly publicKey: Uint8Array;
  /** Computes the 32-byte X25519 shared secret; all zeros if the peer's key is of low order. Call it only once. */
  agree(otherPublicKey: Uint8Array): Uint8Array;
}

/**
 * Creates key pairs for handshakes. The default is tweetnacl. A native implementation saves 2 ms per connection, and
 * 40 ms on the first connection of a process, before the JIT has compiled anything.
 */
export interface KeyAgreement {
  /** Generates an ephemeral key pair. An implementation without its own secure random source uses `random`. */
  newPair(random: (bytes: Uint8Array) => void): KeyPair;
}

/** X25519 key agreement by tweetnacl. It uses the caller's `random`, never tweetnacl's own generator. */
export const naclAgreement: KeyAgreement = {
  newPair(random) {
    const secretKey = new Uint8Array(SECRET_BYTES);
    random(secretKey);
    return {
      publicKey: nacl.box.keyPair.fromSecretKey(secretKey).publicKey,
      agree(otherPublicKey) {
        const shared = nacl.scalarMult(secretKey, joined(otherPublicKey));
        secretKey.fill(0);
        return shared;
      },
    };
  },
};

/**
 * The X25519 shared secret, or undefined when the other side's public key is of low order: the secret would be all
 * zeros whatever our key is (RFC 7748, section 6.1).
 */
export function sharedSecret(own: KeyPair, otherPublicKey: Uint8Array): Uint8Array | undefined {
  const shared = own.agree(otherPublicKey);
  let anyBit = 0;
  for (const byte of shared) anyBit |= byte;
  return anyBit === 0 ? undefined : shared;
}

/** SHA-512 over everything both sides sent: roles, versions, features, cluster, identities, public keys, nonces. */
export function transcriptHash(helloBody: Uint8Array, welcomeBodyWithoutProof: Uint8Array): Uint8Array {
  return nacl.hash(joined(transcriptLabel, helloBody, welcomeBodyWithoutProof));
}

export interface Proofs {
  readonly server: Uint8Array;
  readonly client: Uint8Array;
}

/**
 * Computes the HMACs with which server and client each prove that they know the secret. They cover the handshake's
 * transcript, and differ by side to defeat reflection attacks.
 */
export function handshakeProofs(secret: Uint8Array, shared: Uint8Array, transcript: Uint8Array): Proofs {
  const sessionKey = nacl.hash(joined(secret, shared, transcript));
  return {
    server: hmacSha512(sessionKey, joined(serverLabel, transcript)).subarray(0, PROOF_BYTES),
    client: hmacSha512(sessionKey, joined(clientLabel, transcript)).subarray(0, PROOF_BYTES),
  };
}

/** Whether two proofs are equal, in constant time. */
export function sameProof(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === PROOF_BYTES && b.length === PROOF_BYTES && nacl.verify(joined(a), joined(b));
}

const HMAC_BLOCK_BYTES = 128;

/** HMAC-SHA-512 (RFC 2104), for keys of at most 128 bytes. Longer ones would have to be hashed first. */
export function hmacSha512(key: Uint8Array, message: Uint8Array): Uint8Array {
  if (key.length > HMAC_BLOCK_BYTES)
    throw new RangeError(`HMAC key of ${key.length} bytes, at most ${HMAC_BLOCK_BYTES}`);
  const inner = new Uint8Array(HMAC_BLOCK_BYTES + message.length);
  const outer = new Uint8Array(HMAC_BLOCK_BYTES + nacl.hash.hashLength);
  inner.fill(0x36, 0, HMAC_BLOCK_BYTES);
  outer.fill(0x5c, 0, HMAC_BLOCK_BYTES);
  for (let index = 0; index < key.length; index++) {
    inner[index] ^= key[index];
    outer[index] ^= key[index];
  }
  inner.set(message, HMAC_BLOCK_BYTES);
  outer.set(nacl.hash(inner), HMAC_BLOCK_BYTES);
  return nacl.hash(outer);
}
