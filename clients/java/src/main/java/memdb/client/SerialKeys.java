package memdb.client;

/**
 * The hashes of the keys that replies have lately shown to be serial. The client sends its plain writes to those with
 * an operation id, which makes their retries exact (docs/design/quorum.md#repeats).
 */
final class SerialKeys {
  private static final int SLOTS = 1024;
  /** A key may be deleted and become plain again, so the client forgets one that it has not written for this long. */
  private static final double MEMORY_MS = 60_000;

  private final int[] hashes = new int[SLOTS];
  private final double[] untilMs = new double[SLOTS];
  private double lastUntilMs;

  void add(int hash, double nowMs) {
    lastUntilMs = nowMs + MEMORY_MS;
    hashes[hash & (SLOTS - 1)] = hash;
    untilMs[hash & (SLOTS - 1)] = lastUntilMs;
  }

  boolean hasAny(double nowMs) {
    return nowMs < lastUntilMs;
  }

  boolean has(int hash, double nowMs) {
    return hashes[hash & (SLOTS - 1)] == hash && nowMs < untilMs[hash & (SLOTS - 1)];
  }
}
