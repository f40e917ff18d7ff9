package memdb.client;

import java.util.List;

/** Checks the arguments of jobs, and makes their commands (protocol/PROTOCOL.md#jobs). */
final class JobCommands {
  private static final int DATA_BYTES_MAX = 262_144;
  private static final int QUEUE_BYTES_MAX = 200;
  private static final int KEY_BYTES_MAX = 256;

  private JobCommands() {}

  static List<byte[]> enqueue(Root root, String queue, String json, Choices choices) {
    String key = choices.textOr(NamedOption.Name.KEY, null);
    String ifWaiting = choices.textOr(NamedOption.Name.IF_WAITING, "append");
    if (key == null && !ifWaiting.equals("append")) {
      throw Failures.badArgument("replaceWaiting and skipIfWaiting are about the jobs with the same key, so they need a key.");
    }
    boolean hasTime = choices.has(NamedOption.Name.AT);
    if (hasTime && choices.has(NamedOption.Name.DELAY)) {
      throw Failures.badArgument("A job is due after a delay or at a time: give one of them.");
    }
    long ms = choices.number(hasTime ? NamedOption.Name.AT : NamedOption.Name.DELAY);
    List<byte[]> command = Words.of("memdb.enqueue", storedQueue(root.engine, queue), data("data of the job", json),
        hasTime ? "pxat" : "px", ms, key == null ? "" : key(key), ifWaiting);
    root.requireMarks();
    return command;
  }

  static List<byte[]> cancel(Root root, String queue, String key) {
    List<byte[]> command = Words.of("memdb.cancel", storedQueue(root.engine, queue), key(key));
    root.requireMarks();
    return command;
  }

  /** The name with the client's key prefix. */
  static byte[] storedQueue(Engine engine, String queue) {
    return atMost("name of the queue", engine.settings.prefix().stored(name("name of the queue", queue)), QUEUE_BYTES_MAX);
  }

  static byte[] data(String subject, String json) {
    return atMost(subject, Arguments.valueBytes(Arguments.given(subject, json)), DATA_BYTES_MAX);
  }

  private static byte[] key(String key) {
    return atMost("key of the job", name("key of the job", key), KEY_BYTES_MAX);
  }

  private static byte[] name(String subject, String name) {
    if (Arguments.given(subject, name).isEmpty()) throw Failures.badArgument("The " + subject + " is empty.");
    return Arguments.bytes(name);
  }

  private static byte[] atMost(String subject, byte[] bytes, int most) {
    if (bytes.length <= most) return bytes;
    String message = "The " + subject + " has " + bytes.length + " bytes, and may have " + most + ".";
    throw new MemDbException(ErrorCode.VALUE_TOO_LARGE, message).here();
  }
}
