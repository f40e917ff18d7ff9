package memdb.client;

import java.util.List;
import java.util.function.Supplier;

/**
 * The one stored key of a space. Its methods send commands there, block, and throw MemDbException. A thread's calls
 * follow each other anyway, so these requests have no place in {@link CallOrder}.
 */
final class Root {
  /** A space remembers only so many writes for their retries (docs/design/client.md#spaces). */
  static final int WRITES_IN_FLIGHT_MAX = 128;

  final Engine engine;
  final byte[] key;
  final String id;

  Root(Engine engine, byte[] key) {
    this.engine = engine;
    this.key = key;
    id = Words.id(key);
  }

  /** The name without the client's key prefix. */
  byte[] name() {
    return engine.settings.prefix().shown(key).clone();
  }

  /** Whether spaces have changes, guards of ranges, pins, indexes and jobs. */
  boolean hasMarks() {
    return engine.format >= Wire.FORMAT_OF_MARKS;
  }

  void requireMarks() {
    if (!hasMarks()) throw Failures.needsMarks().here();
  }

  Replies query(List<List<byte[]>> commands, long timeoutMs) {
    return new PlainCall<>(engine, request(Wire.SPACE_QUERY, Request.Target.key(key), commands), timeoutMs).await();
  }

  Request<Replies> request(int opcode, Request.Target target, List<List<byte[]>> commands) {
    byte[] encoded = Words.encode(commands);
    byte[] body = KeyRequests.head(Consistency.SERIAL.level, 0, key, encoded.length).bytes(encoded).finish();
    return new Request<>(opcode, Request.Kind.QUESTION, body, target, Replies::of);
  }

  /** Runs commands that may write, in one step, and once. */
  Replies execute(List<List<byte[]>> commands, long timeoutMs) {
    return execute(commands, timeoutMs, true);
  }

  Replies execute(List<List<byte[]>> commands, long timeoutMs, boolean waitsForMajority) {
    SerialRequest<Replies> request = SerialRequest.executeInSpace(key, commands);
    Deadline deadline = new Deadline(engine, timeoutMs);
    Turns.Turn turn = engine.writesOfSpaces.take(List.of(id), deadline);
    try {
      SerialCall<Replies> call = new SerialCall<>(engine, request, turn.awaited.isEmpty() ? timeoutMs : deadline.ofWriteMs());
      call.waitsForMajority = waitsForMajority;
      return call.await();
    } finally {
      turn.release();
    }
  }

  /** Runs a read of an index. While that is incomplete, builds it for as long as the deadline allows. */
  <R> R withIndex(Index index, Deadline deadline, Supplier<R> read) {
    for (;;) {
      try {
        return read.get();
      } catch (MemDbException error) {
        if (error.code() != ErrorCode.INDEX_BUILDING) throw error;
        do {
          if (deadline.leftMs() <= 0) throw error;
        } while (!build(index, deadline.timeoutMs));
      }
    }
  }

  /** Indexes the next rows, and returns whether the index is complete. */
  private boolean build(Index index, long timeoutMs) {
    try {
      return execute(List.of(Words.of("memdb.build", index.definition)), timeoutMs).read(0, Resp::bool);
    } catch (MemDbException error) {
      String message = "The index " + index + " is not complete, and cannot be built now. " + Failures.withoutOutcome(error);
      throw new MemDbException(error.code(), message, Outcome.NOT_APPLIED, error.isRetryable(), null, error).here();
    }
  }
}
