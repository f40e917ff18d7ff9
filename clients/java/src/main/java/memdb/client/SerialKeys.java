package memdb.client;

/**
 * The hashes of the keys that replies have lately shown to be serial, and of hot ones. The client sends its plain
 * writes to those with an operation id, which makes their retries exact (docs/design/quorum.md#repeats).
 */
final class SerialKeys {
  private static final int SLOTS = 1024;
  /** A key may be deleted and become plain again, so the client forgets one that it has not written for this long. */
  private static final double MEMORY_MS = 60_000;
  /** A key is hot if writes follow unanswered ones to it in this many different milliseconds of one second. */
  private static final int HOT_OVERLAPS = 32;
  private static final double HOT_WITHIN_MS = 1000;

  private record Overlaps(int hash, double firstMs, double lastMs, int count) {}

  private final Overlaps[] overlaps = new Overlaps[SLOTS];
  private final int[] hashes = new int[SLOTS];
  private final double[] untilMs = new double[SLOTS];
  private double lastUntilMs;

  void add(int hash, double nowMs) {
    lastUntilMs = nowMs + MEMORY_MS;
    hashes[hash & (SLOTS - 1)] = hash;
    untilMs[hash & (SLOTS - 1)] = lastUntilMs;
  }

  /** Notes that a plain write follows an unanswered one. On a hot key, its repeat would always find a change. */
  void onOverlap(int hash, double nowMs) {
    int slot = hash & (SLOTS - 1);
    Overlaps known = overlaps[slot];
    if (known == null || known.hash != hash || nowMs > known.firstMs + HOT_WITHIN_MS) {
      overlaps[slot] = new Overlaps(hash, nowMs, nowMs, 1);
    } else if (nowMs >= known.lastMs + 1) {
      overlaps[slot] = new Overlaps(hash, known.firstMs, nowMs, known.count + 1);
      if (known.count + 1 == HOT_OVERLAPS) add(hash, nowMs);
    }
  }

  boolean hasAny(double nowMs) {
    return nowMs < lastUntilMs;
  }

  boolean has(int hash, double nowMs) {
    return hashes[hash & (SLOTS - 1)] == hash && nowMs < untilMs[hash & (SLOTS - 1)];
  }
}
