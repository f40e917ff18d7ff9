import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';

/** A `kill` request. */
export interface WireKill {
  /** UUID of the node to stop. It guards against another node having taken over the address. */
  readonly node: string;
  /** False: the process ends at once. True: it drains, syncs and exits with 0. */
  readonly isGraceful: boolean;
}

const AT_ONCE = 1;
const GRACEFUL = 2;

/** Body of a kill (PROTOCOL.md, "Administration"). Throws RangeError for a malformed UUID. */
export function encodeKill({ node, isGraceful }: WireKill): Uint8Array {
  const how = isGraceful ? GRACEFUL : AT_ONCE;
  return new BodyWriter().u8(how).zeros(3).uuid(node).finish();
}

/** Reads a kill. Throws ProtocolError, so that a malformed request never stops a node. */
export function decodeKill(bytes: Uint8Array, view: DataView, start: number, end: number): WireKill {
  const reader = new BodyReader('kill', bytes, view, start, end);
  const how = reader.u8('how');
  if (how !== AT_ONCE && how !== GRACEFUL) reader.fail(`way ${how} of ending`);
  reader.zeros(3);
  const node = reader.uuid('node');
  reader.finish();
  return { node, isGraceful: how === GRACEFUL };
}
