package memdb.client;

import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Limits how many locks of a client have a join in flight (docs/design/transactions-and-locks.md#bursts-of-locks). A join
 * is repeated until it is answered, so more of them than the nodes can answer in time would keep the nodes overloaded.
 */
final class JoinGate {
  private static final int LIMIT_FIRST = 64;
  private static final int LIMIT_LEAST = 4;
  /** An answer is quick if it comes within this share of its request's time limit. */
  private static final double QUICK_SHARE = 0.25;

  private final Set<LockLine> waiting = new LinkedHashSet<>();
  private int limit = LIMIT_FIRST;
  private int taken;

  /** Takes a place if one is free. Otherwise the line waits for one. */
  boolean take(LockLine line) {
    boolean isFree = taken < limit;
    if (isFree) taken++;
    else waiting.add(line);
    return isFree;
  }

  void cancel(LockLine line) {
    waiting.remove(line);
  }

  /** Frees the place of a request that was answered after this share of its time limit. */
  void onAnswer(double share) {
    if (share > QUICK_SHARE) narrow();
    else if (!waiting.isEmpty()) limit++;
    free();
  }

  /** Other errors than a timeout say nothing of the load, and locks without a quorum must not keep the others out. */
  void onFailure(MemDbException error) {
    if (error.code() == ErrorCode.TIMEOUT) narrow();
    free();
  }

  void free() {
    taken--;
    while (taken < limit && !waiting.isEmpty()) {
      LockLine next = waiting.iterator().next();
      waiting.remove(next);
      taken++;
      next.onAdmitted();
    }
  }

  private void narrow() {
    limit = Math.max(LIMIT_LEAST, limit - 1);
  }
}
