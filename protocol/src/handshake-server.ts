import { hex } from './bytes.js';
import { areNamesakes } from './cluster-id.js';
import { decodeErrorBody } from './error-body.js';
import type { ErrorCodeName } from './error-codes.js';
import { ProtocolError } from './errors.js';
import { FRAME_HEADER_BYTES, frameFlags } from './frame.js';
import {
  handshakeProofs,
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
  claimedRole,
  decodeHello,
  encodeWelcome,
  type HandshakeOptions,
  type Hello,
  handshakeBody,
  isOtherCluster,
  offerOf,
  ownIdentity,
} from './handshake-messages.js';
import { FEATURES_KNOWN, Feature, Flag, Opcode, Role } from './opcodes.js';
import type { OutgoingBuffer } from './outgoing-buffer.js';
import { formatUuid, UUID_BYTES } from './uuid.js';

export interface ServerHandshakeOptions extends HandshakeOptions {
  /** Looks up the 32-byte secret of the access key with this role and id; undefined if there is none. */
  readonly keys: (role: Role, keyId: string) => Uint8Array | undefined;
  /**
   * Whether the access key was issued for another role than the peer claims. If so, the peer is refused, but only after
   * it has proved that it knows the secret.
   */
  readonly isOfOtherRole?: (role: Role, keyId: string) => boolean;
  /** This node's number in the cluster; 0 or undefined if it has not been assigned one yet. */
  readonly nodeNumber?: number | undefined;
  /** Returns an error message, with advice, to refuse an authenticated node; undefined to admit it. */
  readonly refuses?: ((peer: ServerHandshakeResult) => string | undefined) | undefined;
  /** The feature bits that a client or administrator must offer. */
  readonly clientFeatures?: number | undefined;
  /** Returns an error message to refuse a client; undefined to admit it. Not called for nodes and administrators. */
  readonly refusesClients?: (() => string | undefined) | undefined;
}

export interface ServerHandshakeResult {
  readonly version: number;
  /** The feature bits that both sides support. */
  readonly features: number;
  readonly role: Role;
  readonly keyId: string;
  /** UUID of the dialing node, or the random identity of a client in the same form. */
  readonly identity: string;
  readonly generation: number;
  /** Random id that the dialing node's process chose when it started, as 16 hexadecimal digits. */
  readonly bootNonce: string;
  /** "host:port" where the dialing node can be dialed; empty for others. */
  readonly advertisedAddress: string;
}

export type ServerHandshakeStep =
  | { readonly kind: 'continue' }
  | { readonly kind: 'done'; readonly result: ServerHandshakeResult }
  /** The handshake failed. `reason` is only logged, never sent, because it could help an attacker. */
  | {
      readonly kind: 'failed';
      readonly code: ErrorCodeName;
      readonly reason: string;
      /** The peer proved a valid key of another role, so it is not guessing secrets. */
      readonly isProven?: boolean;
    };

type ServerState =
  | { readonly kind: 'awaiting-hello' }
  | {
      readonly kind: 'awaiting-proof';
      readonly proof: Uint8Array;
      readonly result: ServerHandshakeResult;
      /** Set if the peer's key id is unknown: the failure reason to log. Authentication then always fails. */
      readonly doubt: string | undefined;
    }
  | { readonly kind: 'ended' };

/** The same message for a wrong secret, role or key id, so that an attacker cannot find out which key ids exist. */
const AUTHENTICATION_FAILED = 'Authentication failed. Check the key id, the secret and the role of the key.';
const CLIENT_TOO_OLD =
  'This client is older than release 0.3.0, and would misread replies. Upgrade the client library.';

/**
 * The accepting side of the handshake (PROTOCOL.md, "Handshake"); it does no I/O. After a `failed` step, the caller
 * sends `out` and closes the connection.
 */
export class ServerHandshake {
  /** The hash of `hello` and `welcome`, which no other connection has. Empty until both are known. */
  transcript: Uint8Array = new Uint8Array(0);
  /** The access key that the peer has named, whether or not it has proved it. */
  claimedKeyId = '';
  readonly #options: ServerHandshakeOptions;
  #state: ServerState = { kind: 'awaiting-hello' };

  constructor(options: ServerHandshakeOptions) {
    if (options.identity.length !== UUID_BYTES) throw new RangeError('identity must have 16 bytes');
    this.#options = options;
  }

  /**
   * Why the peer's authentication is bound to fail (its key id is unknown); otherwise undefined. It is logged if the
   * peer disconnects or times out before it sends its proof.
   */
  get doubt(): string | undefined {
    return this.#state.kind === 'awaiting-proof' ? this.#state.doubt : undefined;
  }

  /** Whether a hello frame claims to come from a client. The claim is not authenticated yet. */
  isOfClient(hello: Uint8Array): boolean {
    return claimedRole(hello) === Role.client;
  }

  /**
   * Handles one received handshake frame and appends the answer to `out`. Returns `failed` for bad input; never throws
   * for it.
   */
  onFrame(bytes: Uint8Array, view: DataView, start: number, end: number, out: OutgoingBuffer): ServerHandshakeStep {
    const state = this.#state;
    this.#state = { kind: 'ended' };
    try {
      if (end - start >= FRAME_HEADER_BYTES && (frameFlags(view, start) & Flag.error) !== 0)
        return refused(state, bytes, view, start, end);
      switch (state.kind) {
        case 'awaiting-hello':
          return this.#onHello(handshakeBody(bytes, view, start, end, Opcode.hello, 'hello'), out);
        case 'awaiting-proof': {
          const proof = handshakeBody(bytes, view, start, end, Opcode.proof, 'proof');
          const right = sameProof(state.proof, proof);
          if (!right || state.doubt !== undefined) {
            return failHandshake(
              out,
              Opcode.proof,
              'authentication-failed',
              AUTHENTICATION_FAILED,
              state.doubt ?? 'wrong proof',
            );
          }
          const { result } = state;
          const otherRole = this.#options.isOfOtherRole?.(result.role, result.keyId);
          if (otherRole === true) {
            const reason = `key ${result.keyId} is of another role than ${roleName(result.role)}`;
            const step = failHandshake(out, Opcode.proof, 'authentication-failed', AUTHENTICATION_FAILED, reason);
            return { ...step, isProven: true };
          }
          const refused =
            result.role === Role.node
              ? this.#refuseIfNodeNotAdmitted(result, out)
              : this.#refuseIfClientNotAdmitted(result.role, Opcode.proof, out);
          if (refused !== undefined) return refused;
          appendHandshakeFrame(out, Opcode.ready, new Uint8Array(0));
          return { kind: 'done', result };
        }
        case 'ended':
          throw new ProtocolError('bad-request', start, 'handshake frame out of turn');
      }
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      const opcode = state.kind === 'awaiting-proof' ? Opcode.proof : Opcode.hello;
      return failHandshake(
        out,
        opcode,
        error.code,
        `Not a handshake of this protocol: ${error.message}.`,
        error.message,
      );
    }
  }

  #onHello(helloBody: Uint8Array, out: OutgoingBuffer): ServerHandshakeStep {
    const { identity, clusterId, nodeNumber, generation, bootNonce, random } = this.#options;
    const { keyAgreement = naclAgreement } = this.#options;
    const hello = decodeHello(helloBody);
    this.claimedKeyId = hello.keyId;
    const refusal = this.#refuseIfHelloUnacceptable(hello, out);
    if (refusal !== undefined) return refusal;
    const offer = offerOf(this.#options);
    const version = Math.min(hello.versionMax, offer.max);
    const common = (hello.features & offer.features) >>> 0;

    const pair = keyAgreement.newPair(random);
    const nonce = new Uint8Array(NONCE_BYTES);
    random(nonce);
    const shared = sharedSecret(pair, hello.publicKey);
    if (shared === undefined) {
      return failHandshake(
        out,
        Opcode.hello,
        'authentication-failed',
        AUTHENTICATION_FAILED,
        'public key of low order',
      );
    }
    const { secret, doubt } = this.#secretOrDecoyFor(hello);
    const welcome = encodeWelcome({
      version,
      nodeNumber: nodeNumber ?? 0,
      features: common,
      clusterId: clusterId ?? new Uint8Array(UUID_BYTES),
      identity,
      generation: generation ?? 0,
      bootNonce: bootNonce ?? new Uint8Array(BOOT_NONCE_BYTES),
      publicKey: pair.publicKey,
      nonce,
    });
    this.transcript = transcriptHash(helloBody, welcome);
    const proofs = handshakeProofs(secret, shared, this.transcript);
    this.#state = {
      kind: 'awaiting-proof',
      proof: proofs.client,
      result: handshakeResultOf(hello, version, common),
      doubt,
    };
    appendHandshakeFrame(out, Opcode.welcome, welcome, proofs.server);
    return { kind: 'continue' };
  }

  /**
   * Refuses a peer for its protocol version, features or cluster id, or because no more clients are admitted. These checks
   * precede authentication, as they reveal nothing secret. Returns undefined if the peer passes.
   */
  #refuseIfHelloUnacceptable(hello: Hello, out: OutgoingBuffer): ServerHandshakeStep | undefined {
    const { min, max } = offerOf(this.#options);
    if (hello.versionMax < min || hello.versionMin > max) {
      const ranges = `this node speaks protocol versions ${min} to ${max}, the peer ${hello.versionMin} to ${hello.versionMax}`;
      return failHandshake(
        out,
        Opcode.hello,
        'unsupported-version',
        `No common version: ${ranges}. Upgrade the older side.`,
        ranges,
      );
    }
    const { clusterId, clientFeatures = 0 } = this.#options;
    if (hello.role !== Role.node && (clientFeatures & ~hello.features) !== 0)
      return failHandshake(out, Opcode.hello, 'unsupported-version', CLIENT_TOO_OLD, 'the client is too old');
    if (
      clusterId !== undefined &&
      isOtherCluster(clusterId, hello.clusterId) &&
      !this.#expectsPreviousClusterId(hello, clusterId)
    ) {
      const ids = `this node belongs to cluster ${formatUuid(clusterId)}, the peer asks for ${formatUuid(hello.clusterId)}`;
      return failHandshake(out, Opcode.hello, 'wrong-cluster', `Not this cluster: ${ids}. Check the seeds.`, ids);
    }
    // Before the costly key agreement, because surplus clients dial again and again.
    return this.#refuseIfClientNotAdmitted(hello.role, Opcode.hello, out);
  }

  /**
   * Whether a client names the id that this diskless cluster had before it was bootstrapped again. Such a client is not
   * refused, so that it can learn the new id from an authenticated reply.
   */
  #expectsPreviousClusterId(hello: Hello, clusterId: Uint8Array): boolean {
    const isDiskless = (hello.features & (this.#options.features ?? FEATURES_KNOWN) & Feature.diskless) !== 0;
    return hello.role !== Role.node && isDiskless && areNamesakes(clusterId, hello.clusterId);
  }

  #refuseIfClientNotAdmitted(role: Role, opcode: Opcode, out: OutgoingBuffer): ServerHandshakeStep | undefined {
    const refusal = role === Role.client ? this.#options.refusesClients?.() : undefined;
    return refusal === undefined ? undefined : failHandshake(out, opcode, 'overloaded', refusal, refusal);
  }

  /**
   * Refuses a dialing node that is this process itself or a duplicate of another node; undefined if it is admitted. A
   * refusal can make the dialing node shut down, so it is sent only after mutual authentication.
   */
  #refuseIfNodeNotAdmitted(peer: ServerHandshakeResult, out: OutgoingBuffer): ServerHandshakeStep | undefined {
    const { identity, bootNonce, refuses } = this.#options;
    if (peer.identity === formatUuid(identity)) {
      const isSelf = bootNonce !== undefined && peer.bootNonce === hex(bootNonce);
      const { code, message } = ownIdentity(isSelf);
      return failHandshake(out, Opcode.proof, code, message, message);
    }
    const refusal = refuses?.(peer);
    return refusal === undefined ? undefined : failHandshake(out, Opcode.proof, 'duplicate-node', refusal, refusal);
  }

  /**
   * Looks up the secret of the peer's access key. An unknown key id gets a random secret, so that an attacker cannot
   * distinguish it from a wrong secret by the replies or their timing.
   */
  #secretOrDecoyFor(hello: Hello): { readonly secret: Uint8Array; readonly doubt: string | undefined } {
    const known = this.#options.keys(hello.role, hello.keyId);
    if (known !== undefined && known.length === SECRET_BYTES) return { secret: known, doubt: undefined };
    const secret = new Uint8Array(SECRET_BYTES);
    this.#options.random(secret);
    return { secret, doubt: `no key ${hello.keyId} for role ${roleName(hello.role)}` };
  }
}

function handshakeResultOf(hello: Hello, version: number, features: number): ServerHandshakeResult {
  return {
    version,
    features,
    role: hello.role,
    keyId: hello.keyId,
    identity: formatUuid(hello.identity),
    generation: hello.generation,
    bootNonce: hex(hello.bootNonce),
    advertisedAddress: hello.advertisedAddress,
  };
}

/**
 * Builds the failure result for a peer that aborted the handshake with an error frame, usually because its secret
 * differs and it could not verify this side's proof.
 */
function refused(
  state: ServerState,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): ServerHandshakeStep {
  const { code } = decodeErrorBody(bytes, view, start + FRAME_HEADER_BYTES, end);
  const doubt = state.kind === 'awaiting-proof' ? state.doubt : undefined;
  return { kind: 'failed', code, reason: doubt ?? `the peer refused: ${code}` };
}

function failHandshake(
  out: OutgoingBuffer,
  opcode: Opcode,
  code: ErrorCodeName,
  message: string,
  reason: string,
): ServerHandshakeStep & { readonly kind: 'failed' } {
  appendHandshakeError(out, opcode, { code, message, outcome: 'not-applied' });
  return { kind: 'failed', code, reason };
}

/** The name of a role in key files and logs. */
export function roleName(role: Role): keyof typeof Role {
  switch (role) {
    case Role.client:
      return 'client';
    case Role.node:
      return 'node';
    case Role.admin:
      return 'admin';
  }
}
