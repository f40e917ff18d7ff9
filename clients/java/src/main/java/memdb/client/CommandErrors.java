package memdb.client;

import java.util.List;

/** Turns the error replies of Redis commands into exceptions. A command that fails changes nothing. */
final class CommandErrors {
  private record Known(String start, ErrorCode code, String message) {}

  /** The error replies that have a code of their own, or whose advice names Redis commands. */
  private static final List<Known> KNOWN = List.of(
      new Known("WRONGTYPE", ErrorCode.WRONG_TYPE,
          "The key holds another type; use the calls of that type, or delete the key first."),
      new Known("ERR hash value is not an integer", ErrorCode.NO_NUMBER,
          "The field is not a whole number of 64 bits; nothing was added."),
      new Known("ERR resulting score is not a number", ErrorCode.NO_NUMBER,
          "The score would become NaN; nothing was added."),
      new Known("ERR increment or decrement would", ErrorCode.COUNTER_OVERFLOW,
          "The field would leave the range of a long; nothing was added."),
      new Known("ERR string exceeds", ErrorCode.VALUE_TOO_LARGE,
          "An element is longer than limits.max_value; store it in parts."),
      new Known("ERR the reply would exceed", ErrorCode.BATCH_TOO_LARGE,
          "The reply would be too long; use scan, or ask for fewer elements."),
      new Known("ERR index out of range", ErrorCode.BAD_REQUEST, "The list has no element at this index."),
      new Known("ERR no such key", ErrorCode.BAD_REQUEST, "The list has no element at this index: it is empty."));

  private CommandErrors() {}

  static MemDbException of(String reply) {
    for (Known known : KNOWN) {
      if (reply.startsWith(known.start())) return new MemDbException(known.code(), known.message());
    }
    return new MemDbException(ErrorCode.BAD_REQUEST, "The node refused the command: " + reply);
  }
}
