import { keyHash, readCounter, viewOf, type WatchRequest, type WireTopology, writeCounter } from '@memdb/protocol';

/**
 * A watcher's progress: one LSN for each followed log, then its position in the listing (the initial scan of existing
 * keys). Everything at or below a position has been delivered.
 */
export type Positions = readonly number[];

/** Position value meaning that a watch's initial scan of existing keys is complete. */
export const LISTING_DONE: number = Number.MAX_SAFE_INTEGER;

/**
 * A watcher's position in the log of a member that was unreachable when the watch began. It is beyond any real LSN, so
 * the watcher is notified of a gap (possibly missed changes) when that member returns.
 */
export const UNKNOWN_POSITION: number = Number.MAX_SAFE_INTEGER;

const TOKEN_FORMAT_VERSION = 1;
/**
 * Size of a watch token's header: format (1 byte), padding (1), number of positions (2), hash of the watch's scope (8).
 */
const TOKEN_HEADER_BYTES = 12;

/** Whether the bytes are a well-formed watch resume token, from this or any other cluster. */
export function isToken(token: Uint8Array): boolean {
  if (token.length < TOKEN_HEADER_BYTES || token[0] !== TOKEN_FORMAT_VERSION) return false;
  const view = viewOf(token);
  if (token.length !== TOKEN_HEADER_BYTES + 8 * view.getUint16(2, true)) return false;
  return positionsIn(token).every(Number.isSafeInteger);
}

function positionsIn(token: Uint8Array): number[] {
  const view = viewOf(token);
  return Array.from({ length: view.getUint16(2, true) }, (_, index) =>
    readCounter(view, TOKEN_HEADER_BYTES + 8 * index),
  );
}

/**
 * Encodes and decodes tokens for one assignment of partitions to replicas. A token has a hash of its scope: the
 * cluster, the replicas, the prefix and the namespace. If that hash differs, the watch continues with a gap.
 */
export class WatchTokens {
  /** Numbers of all members that hold a replica, in the order in which a token lists their log positions. */
  readonly members: readonly number[];
  readonly #seeds: readonly number[];

  constructor({ clusterId, owners, replicas }: WireTopology) {
    this.members = [...new Set(owners)].sort((one, other) => one - other);
    const bytes = new Uint8Array(clusterId.length + 2 * owners.length);
    const view = viewOf(bytes);
    bytes.set(clusterId);
    for (const [at, replica] of owners.entries()) view.setUint16(clusterId.length + 2 * at, replica, true);
    this.#seeds = [replicas, ~replicas].map((seed) => keyHash(bytes, view, 0, bytes.length, seed));
  }

  isSameAs(other: WatchTokens): boolean {
    return this.#seeds.every((seed, index) => seed === other.#seeds[index]);
  }

  /**
   * Decodes the log positions in the request's resume token; undefined if it has none, or if the token is for another
   * cluster, replica assignment, prefix or namespace.
   */
  positionsOf(request: WatchRequest): Positions | undefined {
    const { token } = request;
    if (token.length !== TOKEN_HEADER_BYTES + 8 * (this.members.length + 1)) return undefined;
    const view = viewOf(token);
    const fits = this.#scopeHashesOf(request).every((hash, index) => hash === view.getUint32(4 + 4 * index, true));
    return fits ? positionsIn(token) : undefined;
  }

  tokenOf(request: WatchRequest, positions: Positions): Uint8Array {
    const token = new Uint8Array(TOKEN_HEADER_BYTES + 8 * positions.length);
    const view = viewOf(token);
    view.setUint8(0, TOKEN_FORMAT_VERSION);
    view.setUint16(2, positions.length, true);
    for (const [index, hash] of this.#scopeHashesOf(request).entries()) view.setUint32(4 + 4 * index, hash, true);
    for (const [index, position] of positions.entries()) writeCounter(view, TOKEN_HEADER_BYTES + 8 * index, position);
    return token;
  }

  #scopeHashesOf({ prefix, namespace }: WatchRequest): number[] {
    const view = viewOf(prefix);
    return this.#seeds.map((seed) => keyHash(prefix, view, 0, prefix.length, seed + namespace));
  }
}
