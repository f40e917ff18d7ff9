package memdb.client;

import java.util.List;

/** The place of a call among the unfinished calls on its key; see {@link CallOrder}. */
final class Place {
  /**
   * The kinds of calls that the order tells apart. WRITE is a plain write, and SERIAL any other write of a key. Adds to
   * a counter are COMMUTING, and its deletion goes ALONE.
   */
  enum Kind { READ, WRITE, SERIAL, COMMUTING, ALONE }

  /**
   * Where a call is: IN_CLIENT and ON_LINK lead to each other, and ON_LINK to STRANDED and on to IN_CLIENT. ENDED is
   * final. When a call gets ON_LINK, so is the call before it, and the call behind it is not. A STRANDED one cannot be
   * repeated, and its node has gone silent.
   */
  enum Stage { IN_CLIENT, ON_LINK, STRANDED, ENDED }

  /** What becomes of the answer to a read; see {@link #judge}. */
  enum Turn { COUNTS, WAIT, STALE }

  final Kind kind;
  /** Grows in the order of the calls. */
  final long number;
  /** Null once the call has left its line. */
  CallOrder.Line line;
  Place earlier;
  Place later;
  /** Only {@link #moveTo} sets these. The link is that on which the call was sent, or is queued. */
  Stage stage = Stage.IN_CLIENT;
  Link link;
  /** The operation that waits for its turn. */
  Operation<?> waiting;
  /** Whether an attempt was given up that may have been applied, or may yet be. */
  boolean isInDoubt;
  /** Whether it was last sent behind another call. */
  boolean hasFollowed;
  /** Of a read whose answer waits for the reads before it: what judges that answer again. */
  Runnable heldAnswer;
  /** Of a serial write that has left: the sequence of its id. */
  long sequence;
  /** Whether a later write may have taken effect. */
  boolean isPassed;
  /** The rest is for plain writes. {@code floor} is one of the {@link Terms} of the next attempt. */
  byte[] key;
  int level;
  long floor;
  /** Null unless it is in doubt. */
  EarlierAttempts attempts;
  /** The earlier writes that it is sent in the stead of, in their order; null if there are none. */
  List<SingleOperation<?>> covered;

  Place(Kind kind, long number) {
    this.kind = kind;
    this.number = number;
  }

  void moveTo(Stage next, Link on) {
    boolean isLegal = stage != Stage.ENDED && switch (next) {
      case IN_CLIENT -> stage != Stage.IN_CLIENT;
      case ON_LINK -> stage == Stage.IN_CLIENT;
      case STRANDED -> stage == Stage.ON_LINK;
      case ENDED -> true;
    };
    if (!isLegal) throw new IllegalStateException("invariant: a call goes from " + stage + " to " + next);
    stage = next;
    link = on;
  }

  /** Whether this is a read whose answer does not count as it is, since other calls on its key overlap with it. */
  boolean isOverlappingRead() {
    return kind == Kind.READ && line != null && (hasFollowed || later != null);
  }

  /**
   * Keeps the reads of a key in order, which a node lets overlap. An answer that comes before those of the earlier
   * reads must WAIT. One that is older than theirs is STALE, and the read is sent again.
   */
  Turn judge(ReadVersion version) {
    if (line == null) return Turn.COUNTS;
    if (!isFirst()) return Turn.WAIT;
    if (hasFollowed && line.lastRead != null && version.mayBeOlderThan(line.lastRead)) return Turn.STALE;
    line.lastRead = version;
    return Turn.COUNTS;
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
    return kind == Kind.READ && earlier != null && line.first.kind != Kind.READ;
  }

  /** The sequence of the serial write that this one must not pass; 0 if there is none. */
  long predecessor() {
    return isBehindWrite() ? earlier.sequence : 0;
  }

  /** Whether this is a serial write behind an unfinished one, which may yet be repeated. */
  boolean isBehindWrite() {
    return kind == Kind.SERIAL && earlier != null && earlier.kind == Kind.SERIAL;
  }

  /** Whether a read or an add need not wait, since all calls before it are stranded. */
  boolean passesStranded() {
    if (kind != Kind.READ && kind != Kind.COMMUTING) return false;
    Place place = earlier;
    while (place != null && place.stage == Stage.STRANDED) place = place.earlier;
    return earlier != null && place == null;
  }

  /**
   * Whether this call may go behind another on its connection. A write cannot follow a read, which would see it if it
   * were repeated. It cannot follow a write of the other kind, since a repeat could not be kept from passing it. A plain
   * write follows nothing: after a lost connection, its repeat could not tell the write before it from a rival's.
   */
  boolean mayFollow(Place ahead) {
    return kind == Kind.READ || (kind == ahead.kind && kind != Kind.ALONE && kind != Kind.WRITE);
  }
}
