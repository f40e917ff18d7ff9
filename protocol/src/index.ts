export * from './admin-messages.js';
export {
  type WireFloor,
  type SerialFloor,
  type PartitionFloor,
  type AuditRoot,
  type AuditVersion,
  type AuditTableReply,
  type AuditListReply,
  encodeAuditRoots,
  decodeAuditRoots,
  encodeAuditDiffering,
  decodeAuditDiffering,
  encodeAuditTableRequest,
  decodeAuditTableRequest,
  encodeAuditTable,
  decodeAuditTable,
  encodeAuditListRequest,
  decodeAuditListRequest,
  encodeAuditList,
  decodeAuditList,
  encodeAuditFetch,
  decodeAuditFetch,
  writePartitionFloor,
  readPartitionFloor,
} from './audit-messages.js';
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
  Opcode,
  RequestOption,
  Role,
} from './opcodes.js';
export {
  OPERATION_ID_BYTES,
  type OperationId,
  operationIdOfStamp,
  clientOperationId,
  isClientOperationId,
  writeOperationId,
  readOperationId,
  readSoundOperationId,
  APPLIED_OPERATION_BYTES,
  SerialVerdict,
  type AppliedOperation,
  type AppliedOperations,
  NO_OPERATIONS,
  packOperations,
  listOperations,
  countOperations,
  operationAt,
  findOperation,
  writeAppliedOperation,
  highestAwaited,
  countBelow,
  oldestCounter,
} from './operation-ids.js';
export {
  type ByteSink,
  flushTo,
  OUTGOING_START_BYTES,
  OutgoingBuffer,
  type WireBytes,
  writeFrame,
} from './outgoing-buffer.js';
export {
  STREAM_RUN_HEADER_BYTES,
  STREAM_ACK_HEADER_BYTES,
  STREAM_REFUSAL_BYTES,
  VERSION_HEADER_BYTES,
  REFUSED_SERIAL,
  RUN_CATCH_UP,
  HELD_TOMBSTONE,
  VERSION_EXPIRES,
  VersionKind,
  type StreamRunHeader,
  writeStreamRunHeader,
  runStreamId,
  runSegmentGeneration,
  runSegmentOffset,
  runOptions,
  runLastLsn,
  writeStreamAckHeader,
  PRESSURE_BYTES,
  writePressure,
  pressureNode,
  pressureKeys,
  ackStreamId,
  ackRefusals,
  ackLsn,
} from './peer-messages.js';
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
export {
  SERIAL_FIXED_BYTES,
  SERIAL_OPERATIONS_MAX,
  SERIAL_OPERATIONS_MIN,
  SerialContent,
  isSerialState,
  serialValueOffset,
  serialContent,
  serialOperations,
  serialExpiresAtMs,
  serialIsVote,
} from './serial-head.js';
export * from './serial-messages.js';
export {
  type SerialRequest,
  type AnsweredRange,
  encodeSerialRequest,
  decodeSerialRequest,
  type CasReply,
  encodeCasReply,
  decodeCasReply,
  Resolution,
  type ResolveReply,
  encodeResolveReply,
  decodeResolveReply,
} from './serial-request.js';
export {
  type SerialBase,
  type SerialState,
  FRESH_SERIAL_STATE,
  serialStateBytes,
  encodeSerialState,
  writeSerialState,
  decodeSerialState,
  ownSerialState,
  viewSerialState,
  serialStamp,
  serialPromised,
  REGISTER_NUMBER_BYTES,
  isRegisterShape,
  isRegisterState,
} from './serial-state.js';
export * from './servers.js';
export { spareBuffers } from './spare-buffers.js';
export * from './stamp.js';
export * from './tls-failure.js';
export {
  type NodeStanding,
  type WireNode,
  type WireChange,
  type WirePending,
  type WireSetting,
  type WireRemoved,
  type WireFormerOwner,
  type WireTopology,
  isTakenUp,
  copiesLost,
  withCopiesNoted,
  formatOf,
} from './topology.js';
export * from './topology-codec.js';
export * from './trace-message.js';
export * from './transfer-messages.js';
export * from './url.js';
export { formatUuid, parseUuid, UUID_BYTES } from './uuid.js';
export * from './watch-messages.js';
export * from './watch-state.js';
