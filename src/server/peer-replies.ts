import { BodyReader, FRAME_HEADER_BYTES, frameCorrelation, frameOpcode, Opcode } from '@memdb/protocol';
import type { Epochs } from '../cluster/epochs/epochs.js';
import type { Membership } from '../cluster/gossip/membership.js';
import { HANDOVER_CORRELATION_ID_SUFFIX } from '../cluster/links/outgoing-requests.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { Broker } from '../messages/broker.js';
import type { Detours } from '../messages/detours.js';
import { operationOf } from '../model/operation-table.js';
import type { ReplicationComponents } from './replication-components.js';

export interface ReplyReceivers {
  readonly replication: ReplicationComponents;
  readonly epochs: Epochs;
  readonly membership: Membership;
  readonly broker: Broker;
  readonly detours: Detours;
}

/** Passes a frame from a link to the part that its operation names. Throws `ProtocolError` when it is malformed. Hot path. */
export function routePeerReply(
  { replication: parts, epochs, membership, broker, detours }: ReplyReceivers,
  link: PeerLink,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): void {
  const opcode = frameOpcode(view, start);
  switch (operationOf(opcode)?.part) {
    case 'streams':
      parts.outgoing.onReply(link, view, start, end);
      break;
    // Replies to forwarded requests.
    case 'keys':
    case 'serial':
    case 'counters':
      parts.forwarder.onReply(bytes, view, start, end);
      break;
    case 'replica':
      if (opcode === Opcode.readVersion) parts.reads.onReply(link, bytes, view, start, end);
      else if (opcode === Opcode.compareVersions) parts.batchReads.onReply(link, bytes, view, start, end);
      else if (isForLink(view, start)) link.requests.onReply(bytes, view, start, end);
      else parts.reads.onReadRepairAcknowledged(link, view, start, end);
      break;
    case 'acceptor':
      if (opcode === Opcode.serialPromise) parts.serial.coordinator.roundless.onReply(link, bytes, view, start, end);
      else if (isForLink(view, start)) link.requests.onReply(bytes, view, start, end);
      else parts.serial.coordinator.onReply(link, bytes, view, start, end);
      break;
    case 'entries':
      if (opcode === Opcode.counterEntries) parts.counters.reads.onReply(link, bytes, view, start, end);
      else parts.counters.reads.onReadRepairAcknowledged(link, view, start, end);
      break;
    case 'scans':
      parts.scans.reads.onReply(link, bytes, view, start, end);
      break;
    case 'ranges':
      if (opcode === Opcode.rangeNames) parts.ranges.onListing(link, bytes, view, start, end);
      else link.requests.onReply(bytes, view, start, end);
      break;
    case 'messages':
      if (opcode === Opcode.relay) detours.onPacket(link.number, bytes.subarray(start + FRAME_HEADER_BYTES, end));
      else broker.onReply(link, bytes, view, start, end);
      break;
    case 'vitals':
      parts.health.onReport(link.number, new BodyReader('vitals', bytes, view, start + FRAME_HEADER_BYTES, end));
      break;
    case 'session':
      if (opcode === Opcode.goodbye) parts.health.onGoodbye(link);
      break;
    case 'gossip':
      membership.onReply(link, bytes, view, start, end);
      break;
    case 'epochs':
      epochs.onReply(link, bytes, view, start, end);
      break;
    default:
      if (opcode === Opcode.ping) membership.onReply(link, bytes, view, start, end);
      else if (opcode === Opcode.topology) epochs.onReply(link, bytes, view, start, end);
      else link.requests.onReply(bytes, view, start, end);
  }
}

/** Whether a reply belongs to the link's own requests, and not to a quorum request with the same opcode. */
function isForLink(view: DataView, start: number): boolean {
  return (frameCorrelation(view, start) & 0xffff) === HANDOVER_CORRELATION_ID_SUFFIX;
}
