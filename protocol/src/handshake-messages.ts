import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { ownCopy, sameBytes, viewOf } from './bytes.js';
import type { ErrorBody } from './error-body.js';
import { ProtocolError } from './errors.js';
import {
  FRAME_HEADER_BYTES,
  frameBytes,
  frameOpcode,
  frameVersion,
  PROTOCOL_VERSION,
  writeFrameHeader,
} from './frame.js';
import { type KeyAgreement, NONCE_BYTES, PROOF_BYTES, PUBLIC_KEY_BYTES } from './handshake-crypto.js';
import { ADDRESS_BYTES_MAX, KEY_ID_BYTES_MAX } from './limits.js';
import { FEATURES_KNOWN, featuresOfFormat, type Opcode, Role } from './opcodes.js';
import type { OutgoingBuffer } from './outgoing-buffer.js';
import { writeErrorReply } from './reply.js';
import { UUID_BYTES } from './uuid.js';

export const BOOT_NONCE_BYTES = 8;

/** Handshake frames always have header version 1, because they negotiate the version of all later frames. */
const HANDSHAKE_FRAME_VERSION = 1;

/** Size of a `welcome` body before its proof: version (1), zero (1), node number (2) and sender's fields (112). */
export const WELCOME_BYTES_WITHOUT_PROOF = 116;

/** The options that both sides of a handshake have. */
export interface HandshakeOptions {
  /** 16 bytes: the node's UUID, or random bytes for a client. */
  readonly identity: Uint8Array;
  /** Id of this side's cluster. Undefined or all zeros if it is not known yet, which matches any peer's cluster. */
  readonly clusterId?: Uint8Array | undefined;
  /** Nodes only: the restart count of the data directory. */
  readonly generation?: number | undefined;
  /** Nodes only: 8 random bytes that identify this run of the process. */
  readonly bootNonce?: Uint8Array | undefined;
  /** Feature bits to offer. Default: all that this version knows. */
  readonly features?: number | undefined;
  /** The highest cluster format that this side knows, or as a node offers. */
  readonly format?: number | undefined;
  /** Fills `bytes` with cryptographically strong randomness. */
  readonly random: (bytes: Uint8Array) => void;
  /** The X25519 implementation to use. Default: tweetnacl. */
  readonly keyAgreement?: KeyAgreement | undefined;
  /** Protocol versions to accept. Default: only `PROTOCOL_VERSION`. */
  readonly versions?: { readonly min: number; readonly max: number } | undefined;
}

/** What a side offers. Its highest version is its highest format, so the chosen version is the format that both sides know. */
export function offerOf({ features = FEATURES_KNOWN, format = 1, versions }: HandshakeOptions): {
  readonly min: number;
  readonly max: number;
  readonly features: number;
} {
  const max = Math.max(format, PROTOCOL_VERSION);
  return { min: PROTOCOL_VERSION, max, ...versions, features: (features | featuresOfFormat(format)) >>> 0 };
}

/** The fields that describe the sender, common to a hello and a welcome. */
interface SenderFields {
  readonly features: number;
  /** The 16-byte id of the sender's cluster; all zeros if the sender accepts any cluster. */
  readonly clusterId: Uint8Array;
  readonly identity: Uint8Array;
  readonly generation: number;
  readonly bootNonce: Uint8Array;
  readonly publicKey: Uint8Array;
  readonly nonce: Uint8Array;
}

/** The first message of a handshake, sent by the dialing side. */
export interface Hello extends SenderFields {
  readonly versionMin: number;
  readonly versionMax: number;
  readonly role: Role;
  readonly keyId: string;
  /** Where the dialing node can be dialed; empty for other roles. */
  readonly advertisedAddress: string;
}

/** The second message of a handshake: the accepting node's answer to `hello`. */
export interface Welcome extends SenderFields {
  readonly version: number;
  /** The accepting node's number in the cluster; 0 if it has not been assigned one yet. */
  readonly nodeNumber: number;
}

const keyIdPattern = /^[A-Za-z0-9._-]{1,64}$/;

/** Key ids appear in URLs, files and logs: 1 to 64 letters, digits, dots, underscores and hyphens. */
export function isKeyId(text: string): boolean {
  return keyIdPattern.test(text);
}

export function encodeHello(hello: Hello): Uint8Array {
  const keyId = Buffer.from(hello.keyId);
  const body = new BodyWriter().u8(hello.versionMin).u8(hello.versionMax).u8(hello.role).u8(keyId.length);
  return writeSenderFields(body, hello).bytes(keyId).string(hello.advertisedAddress).finish();
}

/** The role that a hello frame claims; 0 if the frame is too short. */
export function claimedRole(hello: Uint8Array): number {
  return hello[FRAME_HEADER_BYTES + 2] ?? 0;
}

/** Reads a hello's body. Throws ProtocolError. */
export function decodeHello(body: Uint8Array): Hello {
  const reader = new BodyReader('hello', body, viewOf(body), 0, body.length);
  const versionMin = reader.u8('version');
  const versionMax = reader.u8('version');
  if (versionMin > versionMax) reader.fail(`versions ${versionMin} to ${versionMax}`);
  const role = readRole(reader);
  const keyIdBytes = reader.u8('key id length');
  const senderFields = readSenderFields(reader);
  const keyId = reader.text(keyIdBytes, KEY_ID_BYTES_MAX, 'key id');
  if (!isKeyId(keyId)) reader.fail('key id is empty or has other characters than A-Z a-z 0-9 . _ -');
  const advertisedAddress = reader.string(ADDRESS_BYTES_MAX, 'address');
  if (advertisedAddress !== '' && role !== Role.node) reader.fail('only nodes advertise an address');
  reader.finish();
  return { versionMin, versionMax, role, ...senderFields, keyId, advertisedAddress };
}

function readRole(reader: BodyReader): Role {
  const role = reader.u8('role');
  for (const known of Object.values(Role)) if (known === role) return known;
  return reader.fail(`role ${role}`);
}

/** Encodes the body of a `welcome` message without its proof. This part is hashed into the handshake transcript. */
export function encodeWelcome(welcome: Welcome): Uint8Array {
  return writeSenderFields(new BodyWriter().u8(welcome.version).zeros(1).u16(welcome.nodeNumber), welcome).finish();
}

/** Reads a welcome's body with its proof. Throws ProtocolError. */
export function decodeWelcome(body: Uint8Array): { readonly welcome: Welcome; readonly proof: Uint8Array } {
  const reader = new BodyReader('welcome', body, viewOf(body), 0, body.length);
  const version = reader.u8('version');
  reader.zeros(1);
  const welcome = { version, nodeNumber: reader.u16('node number'), ...readSenderFields(reader) };
  const proof = reader.bytes(PROOF_BYTES, 'proof');
  reader.finish();
  return { welcome, proof };
}

function writeSenderFields(body: BodyWriter, side: SenderFields): BodyWriter {
  body.u32(side.features).fixed(UUID_BYTES, side.clusterId).fixed(UUID_BYTES, side.identity);
  body.u32(side.generation).fixed(BOOT_NONCE_BYTES, side.bootNonce);
  return body.fixed(PUBLIC_KEY_BYTES, side.publicKey).fixed(NONCE_BYTES, side.nonce);
}

function readSenderFields(reader: BodyReader): SenderFields {
  return {
    features: reader.u32('features'),
    clusterId: reader.bytes(UUID_BYTES, 'cluster id'),
    identity: reader.bytes(UUID_BYTES, 'identity'),
    generation: reader.u32('generation'),
    bootNonce: reader.bytes(BOOT_NONCE_BYTES, 'boot nonce'),
    publicKey: reader.bytes(PUBLIC_KEY_BYTES, 'public key'),
    nonce: reader.bytes(NONCE_BYTES, 'nonce'),
  };
}

/** Appends a handshake frame: correlation, deadline, counter, epoch and flags are 0. */
export function appendHandshakeFrame(out: OutgoingBuffer, opcode: Opcode, body: Uint8Array, tail?: Uint8Array): void {
  const at = out.reserve(FRAME_HEADER_BYTES);
  out.append(body);
  if (tail !== undefined) out.append(tail);
  writeFrameHeader(out.view, at, out.end - at - FRAME_HEADER_BYTES, opcode, 0, 0, 0, 0, 0);
}

/** Appends the frame that refuses a handshake. */
export function appendHandshakeError(out: OutgoingBuffer, opcode: Opcode, error: ErrorBody): void {
  writeErrorReply(out, opcode, 0, 0, 0, error);
}

/**
 * A copy of the body of the handshake frame `[start, end)`. Throws ProtocolError unless it has the expected opcode and
 * the other header fields are 0. The transcript does not cover the header, so the header must carry no information.
 */
export function handshakeBody(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
  opcode: number,
  name: string,
): Uint8Array {
  if (end - start < FRAME_HEADER_BYTES || frameBytes(view, start) !== end - start) {
    throw new ProtocolError('bad-request', start, `${name}: frame length and bytes differ`);
  }
  if (frameVersion(view, start) !== HANDSHAKE_FRAME_VERSION) {
    throw new ProtocolError('unsupported-version', start + 4, `${name}: frame of version ${frameVersion(view, start)}`);
  }
  if (frameOpcode(view, start) !== opcode) {
    throw new ProtocolError('bad-request', start, `opcode ${frameOpcode(view, start)} where ${name} is due`);
  }
  for (let at = start + 6; at < start + FRAME_HEADER_BYTES; at++) {
    if (bytes[at] !== 0) throw new ProtocolError('bad-request', at, `${name}: header field that must be 0 is not`);
  }
  return ownCopy(bytes, start + FRAME_HEADER_BYTES, end);
}

/** Whether both cluster ids are known (not 16 zeros) and differ. */
export function isOtherCluster(a: Uint8Array, b: Uint8Array): boolean {
  const known = (id: Uint8Array): boolean => id.some((byte) => byte !== 0);
  return known(a) && known(b) && !sameBytes(a, b);
}

/** The error for a peer that has this node's own UUID. `isSelf`: the node dialed itself, rather than a duplicate. */
export function ownIdentity(isSelf: boolean): {
  readonly code: 'same-node' | 'duplicate-node';
  readonly message: string;
} {
  if (isSelf) return { code: 'same-node', message: 'The node at this address is this very process.' };
  const message =
    'Another process runs with the identity of this node: one of their data directories is a copy of the other. Stop one; to run a second node, start it on an empty data directory.';
  return { code: 'duplicate-node', message };
}
