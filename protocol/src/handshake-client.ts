import { hex, sameBytes } from './bytes.js';
import { decodeErrorBody } from './error-body.js';
import { MemDbError, ProtocolError } from './errors.js';
import { FRAME_HEADER_BYTES, frameFlags } from './frame.js';
import {
  handshakeProofs,
  type KeyPair,
  NONCE_BYTES,
  naclAgreement,
  SECRET_BYTES,
  sameProof,
  sharedSecret,
  transcriptHash,
} from './handshake-crypto.js';
import {
  appendHandshakeError,
  appendHandshakeFrame,
  BOOT_NONCE_BYTES,
  decodeWelcome,
  encodeHello,
  type HandshakeOptions,
  handshakeBody,
  isKeyId,
  isOtherCluster,
  offerOf,
  ownIdentity,
  WELCOME_BYTES_WITHOUT_PROOF,
  type Welcome,
} from './handshake-messages.js';
import { Flag, Opcode, Role } from './opcodes.js';
import type { OutgoingBuffer } from './outgoing-buffer.js';
import { formatUuid, UUID_BYTES } from './uuid.js';

export interface ClientHandshakeOptions extends HandshakeOptions {
  readonly role: Role;
  readonly keyId: string;
  /** The 32-byte secret of the access key `keyId`. */
  readonly secret: Uint8Array;
  /** Nodes only: the "host:port" at which this node can be dialed. */
  readonly advertisedAddress?: string | undefined;
}

export interface ClientHandshakeResult {
  readonly version: number;
  /** The feature bits that both sides support. */
  readonly features: number;
  /** The dialed node's number in the cluster; 0 if it has not been assigned one yet. */
  readonly nodeNumber: number;
  /** UUID of the node. */
  readonly identity: string;
  /** The 16-byte id of the dialed node's cluster; all zeros until the cluster is bootstrapped. */
  readonly clusterId: Uint8Array;
  readonly generation: number;
  /** Random id that the dialed node's process chose when it started, as 16 hexadecimal digits. */
  readonly bootNonce: string;
}

export type ClientHandshakeStep =
  | { readonly kind: 'continue' }
  | { readonly kind: 'done'; readonly result: ClientHandshakeResult }
  /**
   * `peer` is the authenticated identity of the other side, or undefined if it is not authenticated. An error from an
   * unauthenticated peer must cause nothing but another dial.
   */
  | { readonly kind: 'failed'; readonly error: MemDbError; readonly peer: ClientHandshakeResult | undefined };

type ClientState =
  | { readonly kind: 'new' }
  | { readonly kind: 'awaiting-welcome'; readonly hello: Uint8Array; readonly pair: KeyPair }
  | { readonly kind: 'awaiting-ready'; readonly result: ClientHandshakeResult }
  | { readonly kind: 'ended' };

/**
 * The dialing side of the handshake (PROTOCOL.md, "Handshake"); it does no I/O. After a `failed` step, the caller
 * sends `out` and closes the connection.
 *
 * @example
 * const handshake = new ClientHandshake(options);
 * handshake.start(out);                                          // then, for every frame that arrives:
 * const step = handshake.onFrame(bytes, view, start, end, out);  // and send `out` after each call
 */
export class ClientHandshake {
  /** The hash of `hello` and `welcome`, which no other connection has. Empty until both are known. */
  transcript: Uint8Array = new Uint8Array(0);
  readonly #options: ClientHandshakeOptions;
  #state: ClientState = { kind: 'new' };

  /** Throws MemDbError `bad-request` for a malformed key id or secret. */
  constructor(options: ClientHandshakeOptions) {
    if (!isKeyId(options.keyId)) {
      throw new MemDbError(
        'bad-request',
        'The key id must be 1 to 64 of A-Z a-z 0-9 . _ -, as `memdb keygen` made it.',
      );
    }
    if (options.secret.length !== SECRET_BYTES) {
      throw new MemDbError(
        'bad-request',
        `The secret of key ${options.keyId} has ${options.secret.length} bytes instead of ${SECRET_BYTES}. Copy all of what \`memdb keygen\` printed.`,
      );
    }
    if (options.identity.length !== UUID_BYTES) throw new RangeError('identity must have 16 bytes');
    this.#options = options;
  }

  /** Starts the handshake by appending its first frame, `hello`, to `out`. */
  start(out: OutgoingBuffer): void {
    const { role, keyId, identity, clusterId, generation, bootNonce, advertisedAddress } = this.#options;
    const { random, keyAgreement = naclAgreement } = this.#options;
    const { min, max, features } = offerOf(this.#options);
    const pair = keyAgreement.newPair(random);
    const nonce = new Uint8Array(NONCE_BYTES);
    random(nonce);
    const hello = encodeHello({
      versionMin: min,
      versionMax: max,
      role,
      features,
      clusterId: clusterId ?? new Uint8Array(UUID_BYTES),
      identity,
      generation: generation ?? 0,
      bootNonce: bootNonce ?? new Uint8Array(BOOT_NONCE_BYTES),
      publicKey: pair.publicKey,
      nonce,
      keyId,
      advertisedAddress: role === Role.node ? (advertisedAddress ?? '') : '',
    });
    this.#state = { kind: 'awaiting-welcome', hello, pair };
    appendHandshakeFrame(out, Opcode.hello, hello);
  }

  /**
   * Handles one received handshake frame and appends the answer to `out`. Returns `failed` for bad input; never throws
   * for it.
   */
  onFrame(bytes: Uint8Array, view: DataView, start: number, end: number, out: OutgoingBuffer): ClientHandshakeStep {
    const state = this.#state;
    this.#state = { kind: 'ended' };
    try {
      if (end - start >= FRAME_HEADER_BYTES && (frameFlags(view, start) & Flag.error) !== 0) {
        const peer = state.kind === 'awaiting-ready' ? state.result : undefined;
        return { kind: 'failed', error: decodeRefusal(bytes, view, start, end), peer };
      }
      switch (state.kind) {
        case 'awaiting-welcome':
          return this.#onWelcome(
            state.hello,
            state.pair,
            handshakeBody(bytes, view, start, end, Opcode.welcome, 'welcome'),
            out,
          );
        case 'awaiting-ready': {
          const body = handshakeBody(bytes, view, start, end, Opcode.ready, 'ready');
          if (body.length !== 0) throw new ProtocolError('bad-request', start, 'ready with a body');
          return { kind: 'done', result: state.result };
        }
        case 'new':
        case 'ended':
          throw new ProtocolError('bad-request', start, 'handshake frame out of turn');
      }
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      return this.#fail(
        out,
        new MemDbError('bad-request', `The other side does not speak this protocol: ${error.message}.`),
      );
    }
  }

  #onWelcome(hello: Uint8Array, pair: KeyPair, body: Uint8Array, out: OutgoingBuffer): ClientHandshakeStep {
    const { secret, keyId } = this.#options;
    const { welcome, proof } = decodeWelcome(body);
    const shared = sharedSecret(pair, welcome.publicKey);
    if (shared === undefined) {
      return this.#fail(out, new MemDbError('authentication-failed', 'The other side sent a public key of low order.'));
    }
    this.transcript = transcriptHash(hello, body.subarray(0, WELCOME_BYTES_WITHOUT_PROOF));
    const proofs = handshakeProofs(secret, shared, this.transcript);
    if (!sameProof(proofs.server, proof)) {
      return this.#fail(
        out,
        new MemDbError(
          'authentication-failed',
          `The node did not prove that it knows key ${keyId}. Check the key id, the secret and the address: each role has keys of its own.`,
        ),
      );
    }
    const { version, features, nodeNumber, identity, clusterId, generation, bootNonce } = welcome;
    const result: ClientHandshakeResult = {
      version,
      features,
      nodeNumber,
      identity: formatUuid(identity),
      clusterId,
      generation,
      bootNonce: hex(bootNonce),
    };
    const error = this.#rejectionReason(welcome);
    if (error !== undefined) return this.#fail(out, error, result);
    this.#state = { kind: 'awaiting-ready', result };
    appendHandshakeFrame(out, Opcode.proof, proofs.client);
    return { kind: 'continue' };
  }

  /** The reason to reject a node even though it is authenticated, if there is one. */
  #rejectionReason(welcome: Welcome): MemDbError | undefined {
    const { identity, bootNonce, clusterId } = this.#options;
    const { min, max, features } = offerOf(this.#options);
    if (welcome.version < min || welcome.version > max) {
      return new MemDbError(
        'unsupported-version',
        `The node chose protocol version ${welcome.version}, offered were ${min} to ${max}.`,
      );
    }
    if ((welcome.features & ~features) !== 0) {
      return new MemDbError('bad-request', 'The node chose features that were not offered.');
    }
    if (sameBytes(welcome.identity, identity)) {
      const { code, message } = ownIdentity(bootNonce !== undefined && sameBytes(welcome.bootNonce, bootNonce));
      return new MemDbError(code, message);
    }
    if (clusterId !== undefined && isOtherCluster(clusterId, welcome.clusterId)) {
      return new MemDbError(
        'wrong-cluster',
        `The node belongs to cluster ${formatUuid(welcome.clusterId)}, expected is ${formatUuid(clusterId)}. Check the seeds.`,
      );
    }
    return undefined;
  }

  /** Ends the handshake as failed, and sends the error code to the peer so that the peer can log it. */
  #fail(out: OutgoingBuffer, error: MemDbError, peer?: ClientHandshakeResult): ClientHandshakeStep {
    this.#state = { kind: 'ended' };
    appendHandshakeError(out, Opcode.welcome, { code: error.code, message: 'The dialing side refused the handshake.' });
    return { kind: 'failed', error, peer };
  }
}

/** Decodes the error with which a node refused the handshake. No request was sent, so the outcome is `not-applied`. */
function decodeRefusal(bytes: Uint8Array, view: DataView, start: number, end: number): MemDbError {
  const { code, message, retryable, node } = decodeErrorBody(bytes, view, start + FRAME_HEADER_BYTES, end);
  return new MemDbError(code, message, { outcome: 'not-applied', retryable, node });
}
