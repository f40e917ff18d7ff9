package memdb.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.time.Instant;

/** Argument checks and UTF-8 conversion. Each check throws a MemDbException that says what to change. */
final class Arguments {
  private Arguments() {}

  static <T> T given(String name, T argument) {
    if (argument == null) throw Failures.badArgument("The " + name + " is null.");
    return argument;
  }

  static int within(String name, int number, int least, int most) {
    if (number >= least && number <= most) return number;
    throw Failures.badArgument(name + " must be from " + least + " to " + most + ", not " + number + ".");
  }

  static long timeoutMs(String name, Duration timeout) {
    return milliseconds(name, timeout, 1, Integer.MAX_VALUE);
  }

  static long ttlMs(Duration ttl) {
    return milliseconds("ttl", ttl, 1, Wire.TTL_MS_MAX);
  }

  static long leaseMs(Duration lease) {
    return milliseconds("lease", lease, 100, 1_000_000_000);
  }

  static long periodMs(Duration period) {
    return milliseconds("period", period, 1000, Duration.ofDays(366).toMillis());
  }

  /** Refuses a time in early 1970 that would be a likely one as Unix seconds. The value would vanish at once. */
  static Instant deadline(Instant deadline) {
    long seconds = given("deadline", deadline).getEpochSecond();
    if (seconds < 1_000_000 || seconds >= 10_000_000) return deadline;
    throw Failures.badArgument("The expiry " + deadline + " is Unix seconds taken for milliseconds.");
  }

  /** Unix milliseconds. A fraction is rounded up, so that no value expires early. */
  static long deadlineMs(Instant deadline) {
    if (deadline(deadline).isAfter(Instant.EPOCH)
        && !deadline.isAfter(Instant.ofEpochMilli(Wire.DEADLINE_MS_MAX))) {
      return deadline.plusNanos(999_999).toEpochMilli();
    }
    throw Failures.badArgument("expiresAt must be a time from 1970 to the year 275760, not " + deadline + ".");
  }

  /** A key that is written, or the name of a counter. */
  static byte[] key(byte[] key) {
    return keyOfAtMost(key, Wire.KEY_BYTES_MAX);
  }

  /** A key that is read or deleted. Nodes of earlier releases stored longer keys than can be written now. */
  static byte[] storedKey(byte[] key) {
    return keyOfAtMost(key, Wire.STORED_KEY_BYTES_MAX);
  }

  static byte[] prefix(byte[] prefix) {
    if (given("prefix", prefix).length > Wire.KEY_BYTES_MAX) throw Failures.keyLength(prefix.length).here();
    return prefix.clone();
  }

  static byte[] value(byte[] value) {
    if (given("value", value).length > Wire.VALUE_BYTES_MAX) throw Failures.valueTooLarge().here();
    return value;
  }

  /**
   * The bytes of a name. UTF-8 cannot hold half of a surrogate pair, so different names with one would become the same.
   * Null stays null; the caller's check accepts it or names the argument in its error.
   */
  static byte[] bytes(String name) {
    if (name == null || isWellFormed(name)) return valueBytes(name);
    throw Failures.badArgument("A name has half of a surrogate pair, as if it was cut inside an emoji.");
  }

  /** Half of a surrogate pair becomes a question mark. */
  static byte[] valueBytes(String value) {
    return value == null ? null : value.getBytes(UTF_8);
  }

  /** Text with half of a surrogate pair equals no value that a read can return, so it gets a byte that no text has. */
  static byte[] comparedBytes(String value) {
    byte[] bytes = valueBytes(value);
    return value == null || isWellFormed(value) ? bytes : new BodyWriter(1 + bytes.length).u8(0xff).bytes(bytes).finish();
  }

  private static boolean isWellFormed(String text) {
    for (int at = 0; at < text.length(); at++) {
      if (Character.isSurrogate(text.charAt(at)) && text.codePointAt(at++) <= Character.MAX_VALUE) return false;
    }
    return true;
  }

  static String text(byte[] bytes) {
    return bytes == null ? null : new String(bytes, UTF_8);
  }

  private static byte[] keyOfAtMost(byte[] key, int most) {
    if (given("key", key).length == 0 || key.length > most) throw Failures.keyLength(key.length).here();
    return key;
  }

  static long milliseconds(String name, Duration duration, long leastMs, long mostMs) {
    if (given(name, duration).compareTo(Duration.ofMillis(leastMs)) >= 0
        && duration.compareTo(Duration.ofMillis(mostMs)) <= 0) {
      return duration.toMillis();
    }
    long days = Duration.ofMillis(mostMs).toDays();
    String most = days > 1 ? days + " days" : mostMs + " ms";
    throw Failures.badArgument(name + " must be from " + leastMs + " ms to " + most + ", not " + duration + ".");
  }
}
