package memdb.client;

import java.util.concurrent.ThreadLocalRandom;

/** The table of retries (docs/client.md#errors). test/conformance/cases.txt holds both clients to it. */
final class Retry {
  /** In the place of a delay: there is to be no further attempt. */
  static final double NEVER = -1;
  private static final int FIRST_MS = 4;
  private static final int MAX_MS = 200;
  /**
   * After so many rounds through the replicas "unavailable" is reported, so that operations fail before their deadline.
   */
  private static final int UNAVAILABLE_ROUNDS = 2;

  private Retry() {}

  /** Whether a request that got no answer may go to another node. */
  static boolean mayMove(Request.Kind kind) {
    return kind != Request.Kind.OWN && !kind.acts();
  }

  /** Whether another attempt after this refusal is safe and may help. It is not safe for what may have been applied. */
  static boolean mayRepeat(Request.Kind kind, MemDbException error) {
    return kind != Request.Kind.OWN && error.isRetryable() && (error.outcome() == Outcome.NOT_APPLIED || !kind.acts());
  }

  /** The delay before the next attempt after this refusal, which followed so many others. */
  static double delayMs(Request.Kind kind, int earlierAttempts, MemDbException error, int replicas) {
    int attempts = earlierAttempts + 1;
    if (!mayRepeat(kind, error)) return NEVER;
    if (error.code() == ErrorCode.UNAVAILABLE && attempts >= replicas * UNAVAILABLE_ROUNDS) return NEVER;
    // Only this node refuses, and another replica has not been asked yet.
    boolean isElsewhere = error.code() == ErrorCode.SHUTTING_DOWN || error.code() == ErrorCode.NOT_REPLICA;
    return isElsewhere && attempts < replicas ? 0 : backoffMs(earlierAttempts);
  }

  static double backoffMs(int failures) {
    return backoffMs(failures, FIRST_MS, MAX_MS);
  }

  /**
   * Doubles up to a bound. Half of it is random, so that clients that were refused together do not come back together.
   */
  static double backoffMs(int failures, int firstMs, int maxMs) {
    double full = Math.min(maxMs, firstMs << Math.min(failures, 16));
    return full / 2 + full / 2 * ThreadLocalRandom.current().nextDouble();
  }
}
