import type { RingNode } from './topology.js';

/** Ring tokens (virtual nodes) per unit of node weight. Few are enough, since quotas, not tokens, balance the load. */
const tokensPerWeight = 32;

/** Bounds the ring: 1,000 nodes of any weight have at most 1,024,000 tokens (8 MiB while sorting). */
const tokensPerNodeMax = 1_024;

/** A token is packed for sorting as position × this + node index. Its 32 + 16 bits fit exactly into a double. */
const nodeIndexRange = 65_536;

/** The points of all nodes on the ring of 32-bit positions, sorted by position, then node. */
export interface TokenRing {
  readonly positions: Uint32Array;
  readonly nodes: Uint16Array;
}

/**
 * Gives every node tokens in proportion to its weight. Their positions depend only on its id, so they do not move when
 * other nodes join or leave (Karger et al. 1997; virtual nodes as in Dynamo, section 4.2).
 *
 * @param nodes in canonical order; the ring names them by index
 */
export function tokenRing(nodes: readonly RingNode[]): TokenRing {
  const counts = nodes.map((node) => {
    return Math.max(1, Math.min(tokensPerNodeMax, Math.round(node.weight * tokensPerWeight)));
  });
  const sorted = new Float64Array(counts.reduce((sum, count) => sum + count, 0));
  let filled = 0;
  for (const [index, node] of nodes.entries()) {
    const start = hashName(node.id, 0);
    const stride = hashName(node.id, 0x9e3779b9) | 1;
    for (let token = 0; token < counts[index]; token++) {
      sorted[filled++] = murmurFinalize((start + Math.imul(token, stride)) | 0) * nodeIndexRange + index;
    }
  }
  sorted.sort();
  const positions = new Uint32Array(filled);
  const owners = new Uint16Array(filled);
  for (let token = 0; token < filled; token++) {
    positions[token] = Math.floor(sorted[token] / nodeIndexRange);
    owners[token] = sorted[token] % nodeIndexRange;
  }
  return { positions, nodes: owners };
}

/** For each partition the first token at or after its start: where the walk for its owners begins. */
export function partitionStarts(ring: TokenRing, partitions: number): Uint32Array {
  const starts = new Uint32Array(partitions);
  const arc = 2 ** 32 / partitions;
  let token = 0;
  for (let partition = 0; partition < partitions; partition++) {
    while (token < ring.positions.length && ring.positions[token] < partition * arc) token++;
    starts[partition] = token % ring.positions.length;
  }
  return starts;
}

/**
 * A 32-bit FNV-1a hash of a name, over both bytes of every UTF-16 unit, finished with {@link murmurFinalize}:
 * FNV alone leaves names that differ in the last character close together on the ring.
 */
export function hashName(name: string, seed: number): number {
  let hash = (0x811c9dc5 ^ seed) | 0;
  for (let index = 0; index < name.length; index++) {
    const unit = name.charCodeAt(index);
    hash = Math.imul(hash ^ (unit & 0xff), 0x01000193);
    hash = Math.imul(hash ^ (unit >>> 8), 0x01000193);
  }
  return murmurFinalize(hash);
}

/** The finalizer of MurmurHash3 (Appleby): a bijection in which each bit of the input flips half of the output. */
function murmurFinalize(value: number): number {
  let hash = value;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
