/**
 * `@memdb/protocol/internal`: parts of the messages between nodes. Only MemDB's own nodes may import them, so unlike
 * the exports of `index.ts` they can change in any release.
 */

export { APPLICATION_NAME_BYTES_MAX, openCountOf, withoutShrinking } from './applications.js';
export { readWireWatermark, writeWireWatermark } from './audit-messages.js';
export { commonFormatOf, featuresOfFormat } from './opcodes.js';
export { highestRemembered } from './operation-ids.js';
export { HELD_NOTHING, HELD_SERIAL, REFUSED_UNSURE, VERSION_UNCONFIRMED } from './peer-messages.js';
export { peerCountOf } from './placement.js';
export { decodeRedisPorts, encodeRedisPorts, type RedisPorts } from './redis-ports.js';
export { openRotationText, rotationTimeOf, withRotationTime } from './rotations.js';
export { NO_BASE, SerialHead, serialHasRoot, serialIsPlainValue, serialRepliesBytes } from './serial-head.js';
export { ANSWERED_BYTES } from './serial-request.js';
export { fillSerialHead, serialStateOf } from './serial-state.js';
export {
  FORMAT_SETTING,
  ORDER_SETTING,
  PLACEMENT_SETTING,
  STEPS_SETTING,
  UNEVEN_SETTING,
} from './topology.js';
export { waitersOf } from './type-descriptors.js';
