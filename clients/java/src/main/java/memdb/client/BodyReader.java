package memdb.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.UUID;
import java.util.regex.Pattern;

/** Reads little-endian fields, and throws MalformedException rather than reading beyond its end. */
final class BodyReader {
  private static final Pattern CONTROL = Pattern.compile("\\p{Cc}");

  private final byte[] bytes;
  private final int end;
  private int at;

  BodyReader(byte[] bytes, int start, int end) {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
  }

  static BodyReader of(byte[] bytes) {
    return new BodyReader(bytes, 0, bytes.length);
  }

  /** A second reader of the remaining bytes. */
  BodyReader fork() {
    return new BodyReader(bytes, at, end);
  }

  int remaining() {
    return end - at;
  }

  /** The byte that many places ahead, without reading it. */
  int peek(int ahead) {
    if (ahead >= remaining()) throw new MalformedException("a body that ends too early");
    return bytes[at + ahead] & 0xff;
  }

  int u8() {
    return bytes[skip(1)] & 0xff;
  }

  int u16() {
    return u8() | u8() << 8;
  }

  long u32() {
    return u16() | (long) u16() << 16;
  }

  long i64() {
    return u32() | u32() << 32;
  }

  /** Counters and points in time stay below 2^53. */
  long u53() {
    long number = i64();
    if (number < 0 || number > Wire.COUNTER_MAX) throw new MalformedException("a number of 2^53 or more");
    return number;
  }

  boolean flag() {
    int number = u8();
    if (number > 1) throw new MalformedException("a flag of " + number);
    return number == 1;
  }

  void zeros(int count) {
    for (int read = 0; read < count; read++) {
      if (u8() != 0) throw new MalformedException("a reserved byte that is not zero");
    }
  }

  /** Skips {@code count} bytes, and returns the offset at which they begin. */
  int skip(long count) {
    if (count < 0 || count > remaining()) {
      throw new MalformedException("a field of " + count + " bytes where " + remaining() + " are left");
    }
    int start = at;
    at += (int) count;
    return start;
  }

  /** Returns a copy of the bytes. */
  byte[] bytes(long count) {
    int start = skip(count);
    return Arrays.copyOfRange(bytes, start, at);
  }

  String text(int count) {
    return new String(bytes, skip(count), count, UTF_8);
  }

  /** Text without control characters: it may come from an unauthenticated peer, and ends up in logs and terminals. */
  String sentence(int count) {
    return CONTROL.matcher(text(count)).replaceAll(" ");
  }

  UUID uuid() {
    return new UUID(Long.reverseBytes(i64()), Long.reverseBytes(i64()));
  }

  Stamp stamp() {
    Stamp stamp = new Stamp(u53(), u16());
    zeros(2);
    return stamp;
  }

  /** Reads an error body. An unknown code, from a later release, becomes NOT_SUPPORTED. */
  MemDbException error() {
    int number = u16();
    Outcome outcome = u8() == 0 ? Outcome.NOT_APPLIED : Outcome.UNKNOWN;
    boolean isRetryable = u8() == 1;
    int nodeNumber = u16();
    int length = u16();
    if (length > Wire.ERROR_MESSAGE_BYTES_MAX) throw new MalformedException("an error message of " + length + " bytes");
    String message = sentence(length);
    String node = nodeNumber == 0 ? null : Integer.toString(nodeNumber);
    ErrorCode code = ErrorCode.of(number);
    if (code != null) return new MemDbException(code, message, outcome, isRetryable, node, null);
    String named = message + " (error code " + number + ")";
    return new MemDbException(ErrorCode.NOT_SUPPORTED, named, outcome, isRetryable, node, null);
  }

  /** Returns {@code read}, and throws if bytes are left over. */
  <T> T finish(T read) {
    if (at != end) throw new MalformedException(remaining() + " bytes too many");
    return read;
  }
}
