import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';

/** A `kill` request, with which an administrator stops a node. */
export interface WireKill {
  /** UUID of the node to stop. It guards against another node having taken over the address. */
  readonly node: string;
  /** If true, the node finishes its requests, syncs its log and exits with 0. If false, it exits immediately. */
  readonly isGraceful: boolean;
}

const KILL_IMMEDIATELY = 1;
const KILL_GRACEFULLY = 2;

/** Encodes the body of a `kill` request (PROTOCOL.md, "Administration"). Throws RangeError for a malformed UUID. */
export function encodeKill({ node, isGraceful }: WireKill): Uint8Array {
  const how = isGraceful ? KILL_GRACEFULLY : KILL_IMMEDIATELY;
  return new BodyWriter().u8(how).zeros(3).uuid(node).finish();
}

/** Decodes the body of a `kill` request. Throws ProtocolError if it is malformed, so that it never stops a node. */
export function decodeKill(bytes: Uint8Array, view: DataView, start: number, end: number): WireKill {
  const reader = new BodyReader('kill', bytes, view, start, end);
  const how = reader.u8('how');
  if (how !== KILL_IMMEDIATELY && how !== KILL_GRACEFULLY) reader.fail(`way ${how} of ending`);
  reader.zeros(3);
  const node = reader.uuid('node');
  reader.finish();
  return { node, isGraceful: how === KILL_GRACEFULLY };
}
