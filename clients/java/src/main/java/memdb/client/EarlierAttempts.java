package memdb.client;

/**
 * What the client knows about the attempts of a repeated plain write (docs/design/quorum.md#repeats). A repeat that
 * finds its key changed cannot tell whether the write was applied, but the answer to an earlier attempt can.
 */
final class EarlierAttempts {
  /** OPEN: an answer that may yet come could decide it. */
  enum Result { APPLIED, NOT_APPLIED, UNKNOWN, OPEN }

  /** When the first attempt left, by the wall clock. */
  final long leftAtWallMs;
  /** The term of the next repeat. */
  long since = Terms.NONE;
  /** Set once it makes no further attempt: the error with which it fails, unless an earlier attempt says otherwise. */
  MemDbException error;
  /** Whether a round has refused a repeat. No attempt can change the key after that. */
  boolean isFenced;
  private int open;
  private boolean isApplied;
  /** Whether the outcome of some attempt will never be known. */
  private boolean isLost;

  EarlierAttempts(long leftAtWallMs) {
    this.leftAtWallMs = leftAtWallMs;
  }

  /** Counts an attempt that the client goes on without. It was stamped above {@code counter}, if at all. */
  void add(long counter) {
    since = Math.min(since, counter);
    open++;
  }

  /** Notes the answer to such an attempt. The loss of its connection is MAYBE. */
  void onAnswer(CallOrder.Effect effect) {
    open--;
    isApplied |= effect == CallOrder.Effect.APPLIED;
    isLost |= effect == CallOrder.Effect.MAYBE;
  }

  /** Notes the error of a repeat after which the client makes no other. */
  void onLastError(MemDbException last) {
    error = last;
    isFenced |= last.code() == ErrorCode.OPERATION_FORGOTTEN;
    isLost |= last.outcome() == Outcome.UNKNOWN;
  }

  /** The outcome of the write while no repeat is on its way. */
  Result result() {
    boolean canApplyAgain = !isFenced && (open != 0 || isLost);
    if (isApplied && !canApplyAgain) return Result.APPLIED;
    if (open != 0 && (isFenced || !isLost)) return Result.OPEN;
    return isLost || isApplied ? Result.UNKNOWN : Result.NOT_APPLIED;
  }
}
