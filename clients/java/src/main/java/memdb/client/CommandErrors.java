package memdb.client;

import java.util.List;
import java.util.Map;

/** Turns the error replies of Redis commands into exceptions. A command that fails changes nothing. */
final class CommandErrors {
  private record Known(String start, ErrorCode code, String message) {}

  /** The error replies that have a code of their own, or whose advice names Redis commands. */
  private static final List<Known> KNOWN = List.of(
      new Known("WRONGTYPE", ErrorCode.WRONG_TYPE,
          "The key holds another type; use the calls of that type, or delete the key first."),
      new Known("ERR hash value is not an integer", ErrorCode.NO_NUMBER,
          "The field is not a whole number of 64 bits; nothing was added."),
      new Known("ERR value is not an integer", ErrorCode.NO_NUMBER,
          "The value is not a whole number of 64 bits; nothing was added."),
      new Known("ERR resulting score is not a number", ErrorCode.NO_NUMBER,
          "The score would become NaN; nothing was added."),
      new Known("ERR increment or decrement would", ErrorCode.COUNTER_OVERFLOW,
          "The sum would leave the range of a long; nothing was added."),
      new Known("ERR string exceeds", ErrorCode.VALUE_TOO_LARGE,
          "A value or element is longer than limits.max_value; store it in parts."),
      new Known("ERR the reply would exceed", ErrorCode.BATCH_TOO_LARGE,
          "The reply would be too long; use scan, or ask for fewer elements."),
      new Known("ERR index out of range", ErrorCode.BAD_REQUEST, "The list has no element at this index."),
      new Known("ERR no such key", ErrorCode.BAD_REQUEST, "The list has no element at this index: it is empty."));

  /** The first words of the error replies whose text says all. */
  private static final Map<String, ErrorCode> BY_WORD = Map.of(
      "NOPERM", ErrorCode.NOT_PERMITTED, "BOUNDS", ErrorCode.OUT_OF_BOUNDS, "OOM", ErrorCode.MEMORY_FULL,
      "LOADING", ErrorCode.UNAVAILABLE, "FORMAT", ErrorCode.NOT_SUPPORTED, "TOOLARGE", ErrorCode.VALUE_TOO_LARGE,
      "LEASE", ErrorCode.LEASE_LOST, "TOOLATE", ErrorCode.TOO_LATE);

  private CommandErrors() {}

  static MemDbException of(String reply) {
    String word = reply.split(" ", 2)[0];
    String rest = reply.substring(word.length()).strip();
    if (BY_WORD.containsKey(word)) return new MemDbException(BY_WORD.get(word), rest);
    if (word.equals("DUPLICATE")) {
      return new MemDbException(ErrorCode.DUPLICATE, "Two rows would have the same fields in a unique index: " + rest);
    }
    if (word.equals("BUILDING")) {
      return new MemDbException(ErrorCode.INDEX_BUILDING,
          "An index is not complete yet; the next call goes on building it: " + rest);
    }
    for (Known known : KNOWN) {
      if (reply.startsWith(known.start())) return new MemDbException(known.code(), known.message());
    }
    return new MemDbException(ErrorCode.BAD_REQUEST, "The node refused the command: " + reply);
  }
}
