package memdb.client;

import java.util.Arrays;

/**
 * Which keys {@link MemDb#range} reads. It is immutable: each method returns another range.
 *
 * <pre>{@code
 * for (RangeRow row : db.range(Range.prefix("order:7:").reverse().limit(20))) System.out.println(row.value());
 * }</pre>
 */
public final class Range {
  private static final byte[] EMPTY = {};
  private static final int DELIMITER_BYTES_MAX = 64;

  byte[] prefix = EMPTY;
  byte[] start = EMPTY;
  /** Null for none. */
  byte[] end;
  byte[] delimiter = EMPTY;
  boolean isReverse;
  boolean wantsValues = true;
  boolean isSnapshot = true;
  long limit = Long.MAX_VALUE;
  String cursor = "";
  /** Whether an empty prefix or start was given. A read takes that for none, and a deletion for a slip. */
  boolean hasEmptyBound;

  private Range() {}

  /** {@return all keys} */
  public static Range all() {
    return new Range();
  }

  /** {@return the keys that begin with the prefix} */
  public static Range prefix(String prefix) {
    return prefix(Arguments.bytes(prefix));
  }

  /** As {@link #prefix(String)}, with bytes. */
  public static Range prefix(byte[] prefix) {
    Range range = new Range();
    range.prefix = Arguments.prefix(prefix);
    range.hasEmptyBound = prefix.length == 0;
    return range;
  }

  /** {@return those of the keys that are not below this whole key} It is the lower bound, also in reverse. */
  public Range start(String key) {
    return start(Arguments.bytes(key));
  }

  /** As {@link #start(String)}, with bytes. */
  public Range start(byte[] key) {
    Range range = copy();
    range.start = checked("start", key, Wire.KEY_BYTES_MAX + 1);
    range.hasEmptyBound |= key.length == 0;
    return range.inOrder();
  }

  /** {@return those of the keys that are below this whole key} */
  public Range end(String key) {
    return end(Arguments.bytes(key));
  }

  /** As {@link #end(String)}, with bytes. */
  public Range end(byte[] key) {
    Range range = copy();
    range.end = checked("end", key, Wire.KEY_BYTES_MAX + 1);
    if (key.length == 0) throw Failures.badArgument("No key is below an empty end: leave the end out.");
    return range.inOrder();
  }

  /** {@return the same keys, beginning with the highest} */
  public Range reverse() {
    Range range = copy();
    range.isReverse = true;
    return range;
  }

  /** {@return at most so many rows} */
  public Range limit(int rows) {
    Range range = copy();
    range.limit = Arguments.within("limit", rows, 1, Integer.MAX_VALUE);
    return range;
  }

  /** {@return the same, with one folder for the keys that have this text behind the prefix and are equal up to it} */
  public Range delimiter(String text) {
    Range range = copy();
    range.delimiter = checked("delimiter", Arguments.bytes(text), DELIMITER_BYTES_MAX);
    return range;
  }

  /** {@return the same rows without their values} */
  public Range withoutValues() {
    Range range = copy();
    range.wantsValues = false;
    return range;
  }

  /** {@return the same rows, each page of which may show another moment of a space} That suits a slow loop over a large one. */
  public Range withoutSnapshot() {
    Range range = copy();
    range.isSnapshot = false;
    return range;
  }

  /**
   * {@return the rows after a {@link RangeCursor#cursor}} That must come from a range with the same prefix, direction
   * and delimiter, of this client or any other. Null begins at the first row.
   */
  public Range after(String cursor) {
    Range range = copy();
    range.cursor = cursor == null ? "" : cursor;
    return range;
  }

  private Range inOrder() {
    if (end == null || Arrays.compareUnsigned(start, end) <= 0) return this;
    throw Failures.badArgument("The start is above the end. It is the lower bound, also in reverse.");
  }

  private Range copy() {
    Range range = new Range();
    range.prefix = prefix;
    range.start = start;
    range.end = end;
    range.delimiter = delimiter;
    range.isReverse = isReverse;
    range.wantsValues = wantsValues;
    range.isSnapshot = isSnapshot;
    range.limit = limit;
    range.cursor = cursor;
    range.hasEmptyBound = hasEmptyBound;
    return range;
  }

  private static byte[] checked(String name, byte[] bytes, int most) {
    Arguments.within("The bytes of the " + name, Arguments.given(name, bytes).length, 0, most);
    return bytes.clone();
  }
}
