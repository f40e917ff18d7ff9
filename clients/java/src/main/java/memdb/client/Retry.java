package memdb.client;

import java.util.concurrent.ThreadLocalRandom;

/** The retry rules (docs/reference/client.md#errors). test/system/conformance/cases.txt checks both clients against them. */
final class Retry {
  /** Returned instead of a delay when there is to be no further attempt. */
  static final double NEVER = -1;
  private static final int FIRST_MS = 4;
  private static final int MAX_MS = 200;
  /** A call that does not wait for a majority fails after this many passes over the replicas. A watch retries by itself. */
  private static final int IMPATIENT_PASSES = 2;
  /** A refused write is not sent again in this last part of its time, or in the last eighth if that is less. */
  private static final double LAST_ANSWER_MS = 200;
  private static final double LAST_ANSWER_SHARE = 0.125;

  private Retry() {}

  /** Whether a request may go to another node without an answer. */
  static boolean mayMove(Operation<?> operation) {
    return !operation.isBound() && !operation.kind.acts();
  }

  /** Whether a retry after this refusal is safe and may help. It is not after an unbounded write in doubt. */
  static boolean mayRepeat(Operation<?> operation, MemDbException error) {
    if (operation.isBound() || operation.role == Operation.Role.LEFT) return false;
    if (error.isAtLastingLimit()) return false;
    return error.isRetryable() && (error.outcome() == Outcome.NOT_APPLIED || operation.isRepeatable());
  }

  /** Whether it is too late for a retry. A write that is unanswered at its deadline would have an unknown outcome. */
  static boolean isTooLate(Operation<?> operation, double atMs) {
    return atMs >= lastRetryAtMs(operation);
  }

  static double lastRetryAtMs(Operation<?> operation) {
    return operation.deadlineMs - (operation.kind.acts() ? lastAnswerMs(operation.timeoutMs) : 0);
  }

  static double lastAnswerMs(long timeoutMs) {
    return Math.min(LAST_ANSWER_MS, timeoutMs * LAST_ANSWER_SHARE);
  }

  /** The delay before the next attempt after this refusal, or NEVER. */
  static double delayMs(Operation<?> operation, MemDbException error, int replicas) {
    int attempts = operation.attempts + 1;
    if (!mayRepeat(operation, error)) return NEVER;
    boolean isPatient = operation.engine.settings.waitForMajority() && operation.kind != Request.Kind.HELD
        && (operation.caller == null || operation.caller.waitsForMajority);
    if (error.code() == ErrorCode.UNAVAILABLE && !isPatient && attempts >= replicas * IMPATIENT_PASSES) return NEVER;
    // Only this node refuses, and another replica has not been asked yet.
    boolean isElsewhere = error.code() == ErrorCode.SHUTTING_DOWN || error.code() == ErrorCode.NOT_REPLICA;
    return isElsewhere && attempts < replicas ? 0 : backoffMs(operation.attempts);
  }

  static double backoffMs(int failures) {
    return backoffMs(failures, FIRST_MS, MAX_MS);
  }

  /** Exponential back-off. Half of it is random, so that clients that were refused together do not return together. */
  static double backoffMs(int failures, int firstMs, int maxMs) {
    double full = Math.min(maxMs, firstMs << Math.min(failures, 16));
    return full / 2 + full / 2 * ThreadLocalRandom.current().nextDouble();
  }
}
