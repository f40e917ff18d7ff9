import { BodyReader, BodyWriter, byteText, OutgoingBuffer, viewOf, type WireStamp } from '@memdb/protocol';
import { writeLatin1 } from './page.js';

/** What has happened to a key of an atomic database. Its texts have one character for each byte. */
export interface KeyEvent {
  /** As Redis's notifications call it, or `UNNAMED`, or `FLUSH`. */
  readonly event: string;
  readonly key: string;
  /** The token of the tracking connection that has caused it; otherwise empty. */
  readonly origin: string;
}

/** A change for which Redis sends no notification. */
export const UNNAMED = '';
/** All keys are gone. */
export const FLUSH = 'flush';

/** What one round does to an atomic database (docs/design/messages.md#events). */
export interface RoundEvents {
  /** The stamp of the root key before and after. Without a record before, `from` is the proposer's clock with node 0. */
  readonly from: WireStamp;
  readonly to: WireStamp;
  /** Whether the root key has no value afterwards. */
  readonly isEmpty: boolean;
  /** Undefined if they are not known. */
  readonly events: readonly KeyEvent[] | undefined;
}

/** The events of a round that has more bytes of them count as unknown. */
export const EVENT_BYTES_MAX: number = 8 * 1024 * 1024;
const EVENT_HEAD_BYTES = 6;

export function bytesOfEvent({ event, key, origin }: KeyEvent): number {
  return EVENT_HEAD_BYTES + event.length + origin.length + key.length;
}

/** PROTOCOL.md, "Messages". */
export function encodeRoundEvents({ from, to, isEmpty, events }: RoundEvents, isDecided: boolean): Uint8Array {
  const isKnown = events !== undefined && events.reduce((sum, one) => sum + bytesOfEvent(one), 0) <= EVENT_BYTES_MAX;
  const out = new OutgoingBuffer();
  for (const one of isKnown ? events : []) {
    const { event, origin, key } = one;
    const at = out.reserve(bytesOfEvent(one));
    out.bytes[at] = event.length;
    out.bytes[at + 1] = origin.length;
    out.view.setUint32(at + 2, key.length, true);
    writeLatin1(out.bytes, at + EVENT_HEAD_BYTES, event + origin + key);
  }
  const head = new BodyWriter().stamp(from).stamp(to).flag(isDecided).flag(isEmpty).flag(isKnown);
  return head.finish(out.bytes.subarray(0, out.end));
}

/** Throws `ProtocolError`. */
export function decodeRoundEvents(bytes: Uint8Array): { readonly round: RoundEvents; readonly isDecided: boolean } {
  const body = new BodyReader('events', bytes, viewOf(bytes), 0, bytes.length);
  const [from, to] = [body.stamp(), body.stamp()];
  const [isDecided, isEmpty, isKnown] = [body.flag('decided'), body.flag('empty'), body.flag('known')];
  const events: KeyEvent[] = [];
  while (body.at < bytes.length) {
    const lengths = [body.u8('length'), body.u8('length'), body.u32('length')];
    const [event, origin, key] = lengths.map((length) => byteText(body.brief(length, 'text')));
    events.push({ event, key, origin });
  }
  return { round: { from, to, isEmpty, events: isKnown ? events : undefined }, isDecided };
}
