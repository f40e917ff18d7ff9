import { formatUuid, parseUuid, UUID_BYTES } from './uuid.js';

/**
 * A server is one `memdb server`: a single node, or several processes that are each a node. A node's UUID encodes its
 * server (PROTOCOL.md, "Servers"), so every message that names a node also names its server.
 */

/** Byte offset, in a node's UUID, of the eight bytes that all nodes (processes) of one server share. */
const SERVER_ID_BYTE_OFFSET = 8;
const SERVER_ID_TEXT_OFFSET = 19;

/** Says which process of a multi-process server a node is. Each process is a node of its own. */
export interface ServerPart {
  /** The UUID of any node of the server. */
  readonly sibling: string;
  /** Which of the server's processes this node is, counted from 1. */
  readonly process: number;
  readonly processes: number;
}

/** A new node's UUID from 16 random bytes: version 4 of RFC 9562, or version 8 for one of several processes. */
export function newNodeUuid(random: Uint8Array, part?: ServerPart): string {
  const bytes = random.slice(0, UUID_BYTES);
  const isOneOfSeveral = part !== undefined && (part.processes > 1 || part.process > 1);
  if (isOneOfSeveral) bytes.set([part.process, part.processes], 4);
  if (part !== undefined) bytes.set(parseUuid(part.sibling).subarray(SERVER_ID_BYTE_OFFSET), SERVER_ID_BYTE_OFFSET);
  bytes[6] = (bytes[6] & 0x0f) | (isOneOfSeveral ? 0x80 : 0x40);
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  return formatUuid(bytes);
}

/** The id of the server that runs the node with this UUID: the suffix that the UUIDs of all its processes share. */
export function serverOf(uuid: string): string {
  return uuid.slice(SERVER_ID_TEXT_OFFSET);
}

/** Extracts from a node's UUID which of its server's processes it is, counted from 1. */
export function processOf(uuid: string): number {
  return uuid[14] === '8' ? Number.parseInt(uuid.slice(9, 11), 16) : 1;
}

/** Extracts from a node's UUID how many processes its server had when the node was created. */
export function processesOf(uuid: string): number {
  return uuid[14] === '8' ? Number.parseInt(uuid.slice(11, 13), 16) : 1;
}

/** Groups nodes by server, in order of first appearance. Each group is sorted by process. */
export function serversOf<Node extends { readonly uuid: string }>(nodes: readonly Node[]): Node[][] {
  const servers = new Map<string, Node[]>();
  for (const node of nodes) {
    const known = servers.get(serverOf(node.uuid));
    if (known === undefined) servers.set(serverOf(node.uuid), [node]);
    else known.push(node);
  }
  return [...servers.values()].map((server) => server.sort((a, b) => processOf(a.uuid) - processOf(b.uuid)));
}

/** All nodes on the same server as `uuid`, including that node, sorted by process. */
export function siblingsOf<Node extends { readonly uuid: string }>(nodes: readonly Node[], uuid: string): Node[] {
  return serversOf(nodes.filter((node) => serverOf(node.uuid) === serverOf(uuid)))[0] ?? [];
}
