package memdb.client;

import java.util.TreeSet;

/**
 * Tracks a range of one session's operation ids that were all answered at their only attempt. Serial writes carry the
 * range, so that their keys drop those ids and their replies.
 *
 * <p>Invariant: <b>the range has no id that can still arrive at a node, or that a program can pass to resolve</b>.
 */
final class AnsweredIds {
  private final TreeSet<Long> inUse = new TreeSet<>();
  /** The range begins above this sequence. */
  private long above;

  /** Starts to track an id, whose sequence is above all earlier ones. */
  void track(long sequence) {
    inUse.add(sequence);
  }

  /** The request of an id that is tracked, with the present range. */
  <T> SerialRequest<T> addRangeTo(SerialRequest<T> request) {
    long upTo = inUse.first() - 1;
    return upTo > above ? request.withAnswered(above, upTo) : request;
  }

  /** Records that an id is no longer used. Unless it was answered at its only attempt, the range starts above it. */
  void end(long sequence, boolean isAnswered) {
    inUse.remove(sequence);
    if (!isAnswered) above = Math.max(above, sequence);
  }
}
