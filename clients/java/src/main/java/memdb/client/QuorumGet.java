package memdb.client;

import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;

/** A prepared read of one key's replicas, from {@link MemDb#quorumGet}. Each method call asks them anew. */
public final class QuorumGet {
  private final Calls calls;
  private final byte[] key;
  private final Option[] options;

  QuorumGet(Calls calls, byte[] key, Option[] options) {
    this.calls = calls;
    this.key = Arguments.storedKey(key).clone();
    this.options = Arguments.given("list of options", options).clone();
  }

  /**
   * Asks the replicas, and waits up to {@code timeout} for enough of them to answer.
   *
   * @return their answers, or nothing where too few answered in time; {@link #await} reports why
   * @throws MemDbException for every failure that is not {@link ErrorCode#TIMEOUT} or {@link ErrorCode#UNAVAILABLE}
   */
  public Optional<QuorumResult> awaitQuorum(Duration timeout) {
    Option[] limited = Arrays.copyOf(options, options.length + 1);
    limited[options.length] = Option.timeout(timeout);
    try {
      return Optional.of(calls.quorumGet(key, limited).await());
    } catch (MemDbException error) {
      if (error.code() == ErrorCode.TIMEOUT || error.code() == ErrorCode.UNAVAILABLE) return Optional.empty();
      throw error;
    }
  }

  /**
   * Asks the replicas, and waits as any other call does.
   *
   * @return their answers
   * @throws MemDbException also where too few of them answered in time
   */
  public QuorumResult await() {
    return calls.quorumGet(key, options).await();
  }
}
