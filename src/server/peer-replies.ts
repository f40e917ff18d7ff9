import { BodyReader, FRAME_HEADER_BYTES, frameOpcode, Opcode } from '@memdb/protocol';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { operationOf } from '../model/operation-table.js';
import type { ReplicationComponents } from './replication-components.js';

/**
 * Passes a peer's reply to the component that sent the request; returns false if it is for none of these components.
 */
export function routePeerReply(
  parts: ReplicationComponents,
  link: PeerLink,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): boolean {
  const opcode = frameOpcode(view, start);
  switch (operationOf(opcode)?.part) {
    case 'streams':
      parts.outgoing.onReply(link, view, start, end);
      return true;
    case 'replica':
      if (opcode === Opcode.readVersion) parts.reads.onReply(link, bytes, view, start, end);
      else parts.reads.onReadRepairAcknowledged(link, view, start, end);
      return true;
    case 'acceptor':
      if (opcode === Opcode.serialPromise) parts.serial.coordinator.roundless.onReply(link, bytes, view, start, end);
      else parts.serial.coordinator.onReply(link, bytes, view, start, end);
      return true;
    case 'vitals':
      parts.health.onReport(link.number, new BodyReader('vitals', bytes, view, start + FRAME_HEADER_BYTES, end));
      return true;
    case 'pages':
      parts.serial.pulls.onReply(bytes, view, start, end);
      return true;
    case 'entries':
      if (opcode === Opcode.counterEntries) parts.counters.reads.onReply(link, bytes, view, start, end);
      else parts.counters.reads.onReadRepairAcknowledged(link, view, start, end);
      return true;
    case 'scans':
      parts.scans.onReply(link, bytes, view, start, end);
      return true;
    case 'anti-entropy':
      parts.antiEntropy.onReply(link, bytes, view, start, end);
      return true;
    case 'purge':
      parts.purger.onReply(link, bytes, view, start, end);
      return true;
    // Replies to forwarded requests.
    case 'keys':
    case 'serial':
    case 'counters':
      parts.forwarder.onReply(bytes, view, start, end);
      return true;
    default:
      return false;
  }
}
