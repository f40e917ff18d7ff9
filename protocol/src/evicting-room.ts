// The dashboard runs this in a browser, so it imports nothing.

/** Plain writes find room in the rest. */
const EVICTING_SHARE = 0.9;

/** The size to which eviction brings an application's databases, if its other data leaves so many bytes of its limit. */
export function evictingRoomOf(leftBytes: number): number {
  return EVICTING_SHARE * Math.max(0, leftBytes);
}
