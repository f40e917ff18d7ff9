package memdb.client;

import java.util.ArrayList;
import java.util.List;

/**
 * Lets several requests read one state of a space (docs/design/changes.md#pins). It takes one request at a time.
 *
 * <p>Invariant: <b>a request reads the state of the first one, or one in which all that is still to be read is the same,
 * or fails with SNAPSHOT_LOST</b>. The next request then is a first one again.
 */
final class Moment {
  /** After any reads, it keeps the whole space for further ones. */
  static final List<byte[]> KEEP_SPACE = Words.of("memdb.pin");

  private final Root root;
  private final boolean isGuarded;
  private Pin pin;
  /** Holds while what is still to be read is unchanged; null before the first request. */
  private List<byte[]> guard;

  /** Unless it {@code isGuarded}, it goes on in the present state when it has lost its pin. */
  Moment(Root root, boolean isGuarded) {
    this.root = root;
    this.isGuarded = isGuarded;
  }

  /** After a page, it keeps the unread rest, unless the page has all the rows that are wanted. */
  static List<byte[]> keepRest(long rows) {
    return Words.of("memdb.hold", rows > Integer.MAX_VALUE ? 0 : rows);
  }

  boolean isPinned() {
    return pin != null;
  }

  /** {@code keep} is KEEP_SPACE or {@link #keepRest}. In cluster format 9 each request has a moment of its own. */
  Replies read(List<List<byte[]>> commands, List<byte[]> keep, long timeoutMs) {
    if (!root.hasMarks()) return root.query(commands, timeoutMs);
    List<List<byte[]>> sent = new ArrayList<>(commands);
    sent.add(keep);
    Replies replies = pin == null ? readPresent(sent, timeoutMs) : readPinned(sent, timeoutMs);
    if (replies.size() == 0) {
      release();
      guard = null;
      throw new MemDbException(ErrorCode.SNAPSHOT_LOST, "The space has changed, and no node keeps the moment of this read"
          + " any longer. Begin again, or use Range.withoutSnapshot if its pages may show different moments.").here();
    }
    // After a command that has failed, the moment stays as it was.
    int last = replies.size() - 1;
    if (replies.errorText(last) == null) note(replies.read(last, Resp::scalars), replies.stamp());
    return replies;
  }

  /** A further request can still read this moment, if the space has not changed. */
  void release() {
    if (pin != null) pin.release();
    pin = null;
  }

  private void note(List<Object> kept, Stamp stamp) {
    Pin given = Pin.in(root, kept);
    if (given != null || kept.isEmpty()) release();
    if (given != null) pin = given;
    if (!isGuarded) return;
    guard = Words.of("memdb.unchanged", kept.isEmpty() ? List.of("", "s" + stamp.counter()) : kept.subList(0, 2));
  }

  private Replies readPresent(List<List<byte[]>> commands, long timeoutMs) {
    List<List<byte[]>> sent = new ArrayList<>(commands);
    if (guard != null) sent.add(0, guard);
    return root.query(sent, timeoutMs);
  }

  /** A slow node is left only if the space has not changed. Otherwise it is the only one that has this moment. */
  private Replies readPinned(List<List<byte[]>> commands, long timeoutMs) {
    boolean isLost;
    try {
      return pin.query(commands, Pin.briefly(timeoutMs));
    } catch (MemDbException error) {
      if (!Pin.mayPass(error)) throw error;
      isLost = error.code() == ErrorCode.SNAPSHOT_LOST;
    }
    Replies present = readPresent(commands, timeoutMs);
    if (present.size() != 0) release();
    if (present.size() != 0 || isLost) return present;
    try {
      return pin.query(commands, timeoutMs);
    } catch (MemDbException error) {
      if (Pin.mayPass(error)) return present;
      throw error;
    }
  }
}
