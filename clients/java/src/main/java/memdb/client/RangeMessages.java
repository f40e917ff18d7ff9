package memdb.client;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;

/**
 * The requests, pages and cursors of one range (protocol/PROTOCOL.md#ranges). A position has the key prefix, and null
 * stands for the bound above all names. {@code number} ties a cursor to what it pages through.
 */
record RangeMessages(Range range, byte[] keyPrefix, int number, boolean isIndex) {
  static final int ROWS_MAX = 1000;
  /** All spaces share one number, which no database has. */
  private static final int NUMBER_OF_SPACES = 256;
  private static final int BOUND_BYTES_MAX = 65_536;
  private static final long NO_BOUND = 0xffff_ffffL;
  private static final int FOLDER = 255;
  private static final int CHECK_BYTES = 4;

  /** The rows lack the key prefix. */
  record Page(List<RangeRow> rows, boolean isLast, byte[] next, boolean isBuilding) {}

  /** {@code query} is null for a range of keys. */
  static RangeMessages inSpace(Range range, IndexQuery query) {
    return new RangeMessages(range, new byte[0], query == null ? NUMBER_OF_SPACES : query.cursorNumber(), query != null);
  }

  /** Any replica of {@code partition} is asked first. */
  Request<Page> request(byte[] position, long rowsLeft, int partition) {
    Request.Target target = Request.Target.partition(partition);
    return new Request<>(Wire.RANGE, Request.Kind.QUESTION, body(position, rowsLeft), target, frame ->
        page(frame.body(), rowsLeft));
  }

  byte[] body(byte[] position, long rowsLeft) {
    byte[][] bounds = {stored(range.prefix), stored(range.start), stored(range.end), position, range.delimiter};
    int limit = (int) Math.min(rowsLeft, ROWS_MAX);
    BodyWriter body = new BodyWriter(4 + Arrays.stream(bounds).mapToInt(one -> one == null ? 4 : 4 + one.length).sum())
        .u8(0).u8((range.isReverse ? 1 : 0) | (range.wantsValues ? 2 : 0)).u16(limit);
    for (byte[] bound : bounds) {
      if (bound == null) body.u32(NO_BOUND);
      else body.u32(bound.length).bytes(bound);
    }
    return body.finish();
  }

  Page page(BodyReader body, long rowsLeft) {
    int flags = body.u16();
    int count = body.u16();
    if (count > Math.min(rowsLeft, ROWS_MAX)) throw new MalformedException("more rows than were asked for");
    List<RangeRow> rows = new ArrayList<>();
    while (rows.size() < count) {
      int kind = body.u8();
      body.zeros(1);
      int nameBytes = body.u16();
      long valueBytes = body.u32();
      if (kind != FOLDER && kind >= WatchMessages.COLLECTIONS.length) throw new MalformedException("a row of " + kind);
      body.skip(keyPrefix.length);
      byte[] name = body.bytes(nameBytes - keyPrefix.length);
      byte[] value = body.bytes(valueBytes);
      String collection = kind == FOLDER ? null : WatchMessages.collectionOf(kind, false);
      rows.add(new RangeRow(name, isIndex ? keyAt(name) : name, kind == 0 && range.wantsValues ? value : null, collection,
          kind == FOLDER));
    }
    boolean isLast = (flags & 1) == 0;
    long length = isLast ? NO_BOUND : body.u32();
    return body.finish(new Page(rows, isLast, length == NO_BOUND ? null : body.bytes(length), (flags & 2) != 0));
  }

  /** Each page must advance, so that a faulty node cannot keep the range going for ever. */
  boolean advances(Page page, byte[] position) {
    return page.isLast() || compare(page.next(), position) >= (page.isBuilding() ? 0 : 1);
  }

  /** A position in an index ends with a colon, and the rest of its row's key after the prefix. */
  private byte[] keyAt(byte[] position) {
    String text = Words.id(position);
    return (Words.id(range.prefix) + text.substring(text.lastIndexOf(':') + 1)).getBytes(StandardCharsets.ISO_8859_1);
  }

  /** Above 0 if {@code one} comes later in the range than {@code other}. */
  private int compare(byte[] one, byte[] other) {
    boolean isOpen = one == null || other == null;
    int order = isOpen ? Boolean.compare(one == null, other == null) : Arrays.compareUnsigned(one, other);
    return range.isReverse ? -order : order;
  }

  byte[] positionAfter(RangeRow row) {
    byte[] name = stored(row.name);
    if (range.isReverse) return name;
    if (!row.isFolder()) return Arrays.copyOf(name, name.length + 1);
    // A delimiter is UTF-8, so a folder does not end with the highest byte.
    name[name.length - 1]++;
    return name;
  }

  String cursorAt(byte[] position) {
    return cursorAt(position, keyPrefix.length);
  }

  /** The cursor of a client that leaves out so many bytes of each name. */
  private String cursorAt(byte[] position, int leftOut) {
    byte[] place = {};
    if (compare(position, firstPosition()) != 0) {
      byte[] rest = Arrays.copyOfRange(position, leftOut, position.length);
      place = new BodyWriter(1 + rest.length).u8(1).bytes(rest).finish();
    }
    byte[] whole = stored(range.prefix);
    byte[] prefix = Arrays.copyOfRange(whole, leftOut, whole.length);
    int check = KeyHash.of(place, KeyHash.of(range.delimiter, KeyHash.of(prefix, 2 * number + (range.isReverse ? 1 : 0))));
    byte[] bytes = new BodyWriter(CHECK_BYTES + place.length).u32(check).bytes(place).finish();
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }

  /**
   * Where the range begins. It takes the cursor of every client that names the same keys: with this key prefix, with
   * only that of its application, or with none, as over HTTP. Throws MemDbException for the cursor of another range.
   */
  byte[] positionOfCursor() {
    if (range.cursor.isEmpty()) return firstPosition();
    if (range.cursor.matches("[\\w-]+") && range.cursor.length() % 4 != 1) {
      byte[] bytes = Base64.getUrlDecoder().decode(range.cursor);
      boolean isFirst = bytes.length <= CHECK_BYTES;
      byte[] rest = isFirst ? new byte[0] : Arrays.copyOfRange(bytes, CHECK_BYTES + 1, bytes.length);
      int ofApplication = new String(keyPrefix, StandardCharsets.ISO_8859_1).indexOf(':') + 1;
      for (int leftOut : new int[] {keyPrefix.length, ofApplication, 0}) {
        byte[] whole = ByteBuffer.allocate(leftOut + rest.length).put(keyPrefix, 0, leftOut).put(rest).array();
        byte[] position = isFirst ? firstPosition() : whole;
        if (whole.length <= BOUND_BYTES_MAX && cursorAt(position, leftOut).equals(range.cursor)) return position;
      }
    }
    throw Failures.badArgument("Give the whole cursor of a range with the same prefix, direction and delimiter.");
  }

  private byte[] firstPosition() {
    return range.isReverse ? null : new byte[0];
  }

  private byte[] stored(byte[] name) {
    return name == null ? null : ByteBuffer.allocate(keyPrefix.length + name.length).put(keyPrefix).put(name).array();
  }
}
