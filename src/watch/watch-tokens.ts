import {
  keyHash,
  OutgoingBuffer,
  ownCopy,
  readCounter,
  viewOf,
  type WatchRequest,
  type WireTopology,
  writeCounter,
} from '@memdb/protocol';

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

/** Tokens and prefixes are read and written here, since a `DataView` of a small array costs a microsecond. */
const SCRATCH = new OutgoingBuffer();

function scratchCopyOf(bytes: Uint8Array): OutgoingBuffer {
  SCRATCH.clear();
  SCRATCH.append(bytes);
  return SCRATCH;
}

/** Whether the bytes are a well-formed watch resume token, from this or any other cluster. */
export function isToken(token: Uint8Array): boolean {
  if (token.length < TOKEN_HEADER_BYTES || token[0] !== TOKEN_FORMAT_VERSION) return false;
  const { view } = scratchCopyOf(token);
  if (token.length !== TOKEN_HEADER_BYTES + 8 * view.getUint16(2, true)) return false;
  return positionsIn(view).every(Number.isSafeInteger);
}

function positionsIn(token: DataView): number[] {
  const positions: number[] = [];
  for (let left = token.getUint16(2, true); left > 0; left--)
    positions.push(readCounter(token, TOKEN_HEADER_BYTES + 8 * positions.length));
  return positions;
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
    const first = this.#scopeHashOf(request, 0);
    const second = this.#scopeHashOf(request, 1);
    const { view } = scratchCopyOf(token);
    return first === view.getUint32(4, true) && second === view.getUint32(8, true) ? positionsIn(view) : undefined;
  }

  tokenOf(request: WatchRequest, positions: Positions): Uint8Array {
    const first = this.#scopeHashOf(request, 0);
    const second = this.#scopeHashOf(request, 1);
    SCRATCH.clear();
    SCRATCH.reserve(TOKEN_HEADER_BYTES + 8 * positions.length);
    const { bytes, view, end } = SCRATCH;
    view.setUint16(0, TOKEN_FORMAT_VERSION, true);
    view.setUint16(2, positions.length, true);
    view.setUint32(4, first, true);
    view.setUint32(8, second, true);
    for (let log = 0; log < positions.length; log++) writeCounter(view, TOKEN_HEADER_BYTES + 8 * log, positions[log]);
    return ownCopy(bytes, 0, end);
  }

  #scopeHashOf({ prefix, namespace }: WatchRequest, seed: number): number {
    const { bytes, view } = scratchCopyOf(prefix);
    return keyHash(bytes, view, 0, prefix.length, this.#seeds[seed] + namespace);
  }
}
