package memdb.client;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.function.Function;

/**
 * An encoded request: which rules hold for it, where it goes, and how its reply is read. The reader throws
 * MalformedException before anything of a broken reply was used.
 */
record Request<T>(int opcode, Kind kind, byte[] body, Target target, Function<Frame, T> reader) {
  enum Kind {
    /** A plain read of keys. */
    READ,
    /** A plain write of keys. It keeps its place among the writes to its keys. */
    WRITE,
    /** Any other request without an effect. It may be repeated. */
    QUESTION,
    /** A plain add to a counter, or its deletion. */
    ADD,
    /** One attempt of a serial operation. */
    SERIAL,
    /** The long poll of a watch. It may take seconds, and counts neither as silence nor towards maxInFlight. */
    HELD,
    /** An internal request of the client, bound to one connection. It is never retried. */
    OWN;

    /** Whether it changes something. Once sent, such a request is sent again only if it was answered not-applied. */
    boolean acts() {
      return this == WRITE || this == ADD || this == SERIAL;
    }

    /** Whether the client's overload control applies to it. */
    boolean isPlain() {
      return this == READ || this == WRITE;
    }
  }

  /** The replicas of a key or counter, or of a partition if the name is null. Skips the first {@code skip}. */
  record Target(byte[] name, boolean isCounter, int partition, int skip) {
    static Target key(byte[] key) {
      return new Target(key.clone(), false, 0, 0);
    }

    static Target counter(byte[] name) {
      return new Target(name.clone(), true, 0, 0);
    }

    static Target partition(int partition) {
      return new Target(null, false, partition, 0);
    }

    Target skipping(int count) {
      return new Target(name, isCounter, partition, count);
    }
  }

  /**
   * The body for a node with these features. A node of an earlier release does not return a value's expiry, takes
   * only a time to live, and reads no range of answered ids.
   */
  byte[] bodyFor(int features) {
    if (kind == Kind.SERIAL && (body[1] & Wire.OPTION_ANSWERED) != 0 && (features & Wire.FEATURE_ANSWERED) == 0) {
      return new Request<>(opcode, kind, withoutAnswered(), target, reader).bodyFor(features);
    }
    boolean mayExpire = opcode == Wire.SET || opcode == Wire.SET_MANY || opcode == Wire.CAS;
    if (mayExpire && (body[1] & Wire.OPTION_EXPIRES_AT) != 0 && (features & Wire.FEATURE_EXPIRES_AT) == 0) {
      return withTimeLeft();
    }
    boolean asksDeadline = (opcode == Wire.GET || opcode == Wire.QUORUM_GET) && (body[1] & Wire.OPTION_DEADLINE) != 0;
    if (!asksDeadline || (features & Wire.FEATURE_DEADLINE) != 0) return body;
    byte[] older = body.clone();
    older[1] &= ~Wire.OPTION_DEADLINE;
    return older;
  }

  private byte[] withoutAnswered() {
    int expiryBytes = (body[1] & (Wire.OPTION_TTL | Wire.OPTION_EXPIRES_AT)) == 0 ? 0 : 8;
    int at = 4 + target.name().length + expiryBytes + Wire.OPERATION_ID_BYTES;
    byte[] older = Arrays.copyOf(body, body.length - Wire.ANSWERED_BYTES);
    System.arraycopy(body, at + Wire.ANSWERED_BYTES, older, at, older.length - at);
    older[1] &= ~Wire.OPTION_ANSWERED;
    return older;
  }

  private byte[] withTimeLeft() {
    ByteBuffer older = ByteBuffer.wrap(body.clone()).order(ByteOrder.LITTLE_ENDIAN);
    int at = 4 + (opcode == Wire.SET_MANY ? 0 : older.getChar(2));
    older.put(1, (byte) (body[1] & ~Wire.OPTION_EXPIRES_AT | Wire.OPTION_TTL));
    return older.putLong(at, Math.max(1, older.getLong(at) - System.currentTimeMillis())).array();
  }
}
