package memdb.client;

import java.util.List;

/** The place of a call among the unfinished calls on its key; see {@link CallOrder}. */
final class Place {
  /**
   * The kinds of calls that the order tells apart. WRITE is a plain write, and SERIAL any other write of a key. Adds to
   * a counter are COMMUTING, and its deletion goes ALONE.
   */
  enum Kind { READ, WRITE, SERIAL, COMMUTING, ALONE }

  /** Whether a later write may have taken effect. OVERWRITTEN: a plain one has, on at least as many replicas. */
  enum Passed { NO, PASSED, OVERWRITTEN }

  final Kind kind;
  /** Grows in the order of the calls. */
  final long number;
  /** Null once the call has left its line. */
  CallOrder.Line line;
  Place earlier;
  Place later;
  /** The connection on which the call was sent, or is queued. */
  Link link;
  /** The operation that waits for its turn. */
  Operation<?> waiting;
  /** Whether an attempt was given up that may have been applied, or may yet be. */
  boolean isInDoubt;
  /** Whether it cannot be repeated, and its node has gone silent. */
  boolean isStranded;
  /** Whether a write that could not wait has followed it, so that it must never be sent again. */
  boolean isSealed;
  /** Whether it has left in the frame of a batch. */
  boolean isInFrame;
  /** Of a serial write that has left: the sequence of its id. */
  long sequence;
  Passed passed = Passed.NO;
  /** The rest is for plain writes. {@code floor} and {@code since} are the {@link Terms} of the next attempt. */
  byte[] key;
  int level;
  long floor;
  long since = Terms.NONE;
  /** The floor of the write that has overwritten it. */
  long passedAbove;
  /** The earlier writes that end with this one; null if there are none. */
  List<Operation<?>> overwritten;

  Place(Kind kind, long number) {
    this.kind = kind;
    this.number = number;
  }

  boolean isFirst() {
    return earlier == null;
  }

  /** Whether a later call has followed this one. */
  boolean isFollowed() {
    return later != null && later.link != null;
  }

  /** Whether the answer to a read has come before the end of an earlier write, which may yet be repeated. */
  boolean isEarly() {
    return kind == Kind.READ && !isSealed && earlier != null && (line.first.kind != Kind.READ || line.first.isSealed);
  }

  /** The sequence of the serial write that this one must not pass; 0 if there is none. */
  long predecessor() {
    return isBehindWrite() ? earlier.sequence : 0;
  }

  /** Whether this is a serial write behind an unfinished one, which may yet be repeated. */
  boolean isBehindWrite() {
    return kind == Kind.SERIAL && !isSealed && earlier != null && earlier.kind == Kind.SERIAL && !earlier.isSealed;
  }

  /** Whether a call need not wait, since it would wait for a stranded one. */
  boolean passesStranded() {
    return (kind == Kind.READ || kind == Kind.COMMUTING) && line.first.isStranded;
  }

  /**
   * Whether this call may go behind another on its connection. A write cannot follow a read, which would see it if it
   * were repeated. It cannot follow a write of the other kind, since a repeat could not be kept from passing it. Nor
   * can it follow a batch, whose reply may tell only later that the key was given up.
   */
  boolean mayFollow(Place ahead) {
    return kind == Kind.READ || (kind == ahead.kind && kind != Kind.ALONE && !ahead.isInFrame);
  }
}
