import { BodyReader, BodyWriter, viewOf, type WireNodeRecord } from '@memdb/protocol';

/**
 * An initial member's durable, one-time promise to bootstrap with one set of members under one leader
 * (docs/design/membership.md#bootstrap).
 */
export interface BootstrapPledge {
  /** UUID of the first initial member, which leads the bootstrap and builds the first topology (epoch 1). */
  readonly leader: string;
  readonly clusterId: Uint8Array;
  /** Addresses of all initial members, in the order of `cluster.seeds`. */
  readonly initialMembers: readonly string[];
}

/** A node's description of itself (UUID, addresses, zone, host, weight), sent to bootstrap or join a cluster. */
export type NodeRecord = WireNodeRecord;

const CLUSTER_ID_BYTES = 16;
const STRING_BYTES_MAX = 255;
/** Maximum number of initial members; further nodes join later. */
const INITIAL_MEMBERS_MAX = 64;

/** Encodes a bootstrap pledge: 16 bytes cluster id, u16 count of strings, and each string as u16 length and UTF-8. */
export function encodePledge(pledge: BootstrapPledge): Uint8Array {
  return encodePrefixedStrings(pledge.clusterId, [pledge.leader, ...pledge.initialMembers]);
}

/** Reads what `encodePledge` wrote. Throws `ProtocolError` when it is malformed. */
export function decodePledge(bytes: Uint8Array): BootstrapPledge {
  const { prefix, texts } = decodePrefixedStrings('pledge', bytes, CLUSTER_ID_BYTES);
  const [leader = '', ...initialMembers] = texts;
  return { leader, clusterId: prefix, initialMembers };
}

/**
 * Encodes an initial member's description: u32 weight in hundredths, u16 count of strings, then length-prefixed uuid,
 * address, http, zone, host.
 */
export function encodeInitialMember(initialMember: NodeRecord): Uint8Array {
  const prefix = new BodyWriter().u32(Math.round(initialMember.weight * 100)).finish();
  return encodePrefixedStrings(prefix, [
    initialMember.uuid,
    initialMember.address,
    initialMember.http,
    initialMember.zone,
    initialMember.host,
  ]);
}

/** Reads what `encodeInitialMember` wrote. Throws `ProtocolError` when it is malformed. */
export function decodeInitialMember(bytes: Uint8Array): NodeRecord {
  const { prefix, texts } = decodePrefixedStrings('founder', bytes, 4);
  const [uuid = '', address = '', http = '', zone = '', host = ''] = texts;
  return { uuid, address, http, zone, host, weight: new DataView(prefix.buffer).getUint32(0, true) / 100 };
}

export function isSamePledge(a: BootstrapPledge, b: BootstrapPledge): boolean {
  return (
    a.leader === b.leader &&
    Buffer.compare(a.clusterId, b.clusterId) === 0 &&
    a.initialMembers.length === b.initialMembers.length &&
    a.initialMembers.every((initialMember, index) => initialMember === b.initialMembers[index])
  );
}

function encodePrefixedStrings(prefix: Uint8Array, texts: readonly string[]): Uint8Array {
  const body = new BodyWriter().bytes(prefix).u16(texts.length);
  for (const text of texts) body.string(text);
  return body.finish();
}

function decodePrefixedStrings(
  what: string,
  bytes: Uint8Array,
  prefixBytes: number,
): { prefix: Uint8Array; texts: string[] } {
  const reader = new BodyReader(what, bytes, viewOf(bytes), 0, bytes.length);
  const prefix = reader.bytes(prefixBytes, 'fixed part');
  const count = reader.u16('count');
  if (count > INITIAL_MEMBERS_MAX + 1) reader.fail(`${count} entries, at most ${INITIAL_MEMBERS_MAX + 1} are accepted`);
  const texts = Array.from({ length: count }, () => reader.text(reader.u16('length'), STRING_BYTES_MAX, 'text'));
  reader.finish();
  return { prefix, texts };
}
