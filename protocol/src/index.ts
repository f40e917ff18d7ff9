export * from './admin-messages.js';
export * from './audit-messages.js';
export * from './backup.js';
export * from './batch-reply.js';
export * from './batch-request.js';
export { BodyReader } from './body-reader.js';
export { BodyWriter } from './body-writer.js';
export { briefBytes, briefCopy, byteText, copyBytes, ownCopy, textBytes, viewOf } from './bytes.js';
export * from './change-request.js';
export * from './cluster-id.js';
export * from './counter-entries.js';
export * from './counter-messages.js';
export * from './deadlines.js';
export * from './durations.js';
export * from './epoch-messages.js';
export { decodeErrorBody, type ErrorBody, encodeErrorBody, errorBodyBytes, markUnknown } from './error-body.js';
export { ErrorCode, type ErrorCodeName, errorCodeName, errorDefaults, type Outcome } from './error-codes.js';
export * from './errors.js';
export * from './exact-json.js';
export * from './exact-text.js';
export * from './frame.js';
export { FrameReader, type FrameReaderOptions } from './frame-reader.js';
export * from './gossip-messages.js';
export {
  ClientHandshake,
  type ClientHandshakeOptions,
  type ClientHandshakeResult,
  type ClientHandshakeStep,
} from './handshake-client.js';
export { hmacSha512, type KeyAgreement, SECRET_BYTES } from './handshake-crypto.js';
export { BOOT_NONCE_BYTES, isKeyId } from './handshake-messages.js';
export {
  roleName,
  ServerHandshake,
  type ServerHandshakeOptions,
  type ServerHandshakeResult,
  type ServerHandshakeStep,
} from './handshake-server.js';
export * from './health.js';
export * from './key-change.js';
export { counterHash, counterSeed, keyHash, partitionOfHash } from './key-hash.js';
export * from './key-request.js';
export * from './limits.js';
export * from './log-names.js';
export { nearest } from './nearest.js';
export {
  Consistency,
  FEATURES_KNOWN,
  Feature,
  Flag,
  featureOf,
  featuresOfFormat,
  formatOfFeatures,
  Opcode,
  RequestOption,
  Role,
} from './opcodes.js';
export * from './operation-ids.js';
export {
  type ByteSink,
  flushTo,
  OUTGOING_START_BYTES,
  OutgoingBuffer,
  type WireBytes,
  writeFrame,
} from './outgoing-buffer.js';
export * from './peer-messages.js';
export {
  decodeQuorumGetReply,
  type QuorumGetReply,
  type QuorumGetResponse,
  writeQuorumGetReply,
} from './quorum-get-reply.js';
export * from './released.js';
export * from './reply.js';
export * from './request-expiry.js';
export * from './scan.js';
export * from './serial-add.js';
export * from './serial-head.js';
export * from './serial-messages.js';
export * from './serial-request.js';
export * from './serial-state.js';
export * from './servers.js';
export { spareBuffers } from './spare-buffers.js';
export * from './stamp.js';
export * from './tls-failure.js';
export * from './topology.js';
export * from './topology-codec.js';
export * from './trace-message.js';
export * from './transfer-messages.js';
export * from './url.js';
export { formatUuid, parseUuid, UUID_BYTES } from './uuid.js';
export * from './watch-messages.js';
export * from './watch-state.js';
