package memdb.client;

/**
 * The conditions under which one attempt of a write may take effect, so that it is safe to make another
 * (docs/design/quorum.md#repeats). Each is a u64 at the end of the frame, and has a flag.
 *
 * @param bound no node gives this attempt of a plain write a higher Lamport counter
 * @param floor a repeat gets a higher counter than this, the highest bound of its earlier attempts
 * @param since an earlier attempt may have been applied, with a higher counter than this
 * @param followedUpTo a repeated serial write must not take effect after a later id of its session, up to this one
 * @param follows a serial write must not be evaluated before this id of its session
 */
record Terms(long bound, long floor, long since, long followedUpTo, long follows) {
  /** Stands for no {@code bound} and no {@code since}. The others are 0 then. */
  static final long NONE = Long.MAX_VALUE;
  static final Terms EMPTY = new Terms(NONE, 0, NONE, 0, 0);
  /** How far a first attempt's bound lies above the session's counter. It doubles when the clocks have passed it. */
  static final long WINDOW = 1 << 18;
  static final long WINDOW_MAX = 1 << 22;
  static final int BYTES_MAX = 40;

  int flags() {
    return (bound == NONE ? 0 : Wire.FLAG_BOUND) | (floor == 0 ? 0 : Wire.FLAG_FLOOR)
        | (since == NONE ? 0 : Wire.FLAG_SINCE) | (followedUpTo == 0 ? 0 : Wire.FLAG_FOLLOWED_UP_TO)
        | (follows == 0 ? 0 : Wire.FLAG_FOLLOWS);
  }

  int length() {
    return 8 * Integer.bitCount(flags());
  }

  byte[] bytes() {
    BodyWriter out = new BodyWriter(length());
    if (bound != NONE) out.u64(bound);
    if (floor != 0) out.u64(floor);
    if (since != NONE) out.u64(since);
    if (followedUpTo != 0) out.u64(followedUpTo);
    if (follows != 0) out.u64(follows);
    return out.finish();
  }
}
