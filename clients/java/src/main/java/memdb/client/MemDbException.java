package memdb.client;

import java.util.List;
import java.util.Optional;

/**
 * An expected failure. Programs should branch on {@link #code()} and {@link #outcome()}. The message gives advice
 * for people, and may change with any release.
 */
public final class MemDbException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final ErrorCode code;
  private final Outcome outcome;
  private final boolean isRetryable;
  private final String node;
  private final String operationId;
  /** Null unless a key of a batch has failed. */
  private transient List<KeyResult<?>> results;
  /** Null unless one write has failed a transaction. */
  private String key;

  /** For a failure that had no effect. */
  MemDbException(ErrorCode code, String message) {
    this(code, message, Outcome.NOT_APPLIED, code.isRetryable, null, null);
  }

  /** Records no stack trace, since that of a client thread is of no use to a program. */
  MemDbException(ErrorCode code, String message, Outcome outcome, boolean isRetryable, String node, Throwable cause) {
    super(message, cause, true, false);
    this.code = code;
    this.outcome = outcome;
    this.isRetryable = isRetryable;
    this.node = node;
    this.operationId = null;
  }

  private MemDbException(MemDbException error, String message, Outcome outcome, String operationId, boolean hasTrace) {
    super(message, error.getCause(), true, hasTrace);
    this.code = error.code;
    this.outcome = outcome;
    this.isRetryable = error.isRetryable;
    this.node = error.node;
    this.results = error.results;
    this.key = error.key;
    this.operationId = operationId;
  }

  /** {@return why the operation failed} */
  public ErrorCode code() {
    return code;
  }

  /** {@return whether the operation may have had an effect} */
  public Outcome outcome() {
    return outcome;
  }

  /** {@return whether the same call may succeed later} {@link #outcome} says whether repeating it is safe. */
  public boolean isRetryable() {
    return isRetryable;
  }

  /** {@return the node that failed: its number, or its address where the number is not known} */
  public Optional<String> node() {
    return Optional.ofNullable(node);
  }

  /** {@return the id to pass to {@link MemDb#resolve}} Every serial operation of unknown outcome has one. */
  public Optional<String> operationId() {
    return Optional.ofNullable(operationId);
  }

  /** {@return a value or a failure for each key of a batch, in their order} It is empty for other calls. */
  public List<KeyResult<?>> results() {
    return results == null ? List.of() : results;
  }

  /** {@return the key of the write that has failed a transaction} */
  public Optional<String> key() {
    return Optional.ofNullable(key);
  }

  /** Names code and outcome before the message, for logs. */
  @Override
  public String toString() {
    return getClass().getName() + ": " + code + ", " + outcome + ": " + getMessage();
  }

  /** Whether a node refused a write at a limit that waiting cannot lift: somebody must delete data, or raise it. */
  boolean isAtLastingLimit() {
    return getMessage().endsWith(Wire.LASTING_MARK);
  }

  /** The same failure with the stack trace of the calling thread. */
  MemDbException here() {
    return new MemDbException(this, getMessage(), outcome, operationId, true);
  }

  MemDbException ofBatch(List<? extends KeyResult<?>> all, Outcome newOutcome, String message) {
    MemDbException error = new MemDbException(this, message, newOutcome, null, false);
    error.results = List.copyOf(all);
    return error;
  }

  MemDbException ofKey(String failed, String message) {
    MemDbException error = new MemDbException(this, message, outcome, null, true);
    error.key = failed;
    return error;
  }

  MemDbException ofOperation(String id, Outcome newOutcome, String message) {
    return new MemDbException(this, message, newOutcome, id, false);
  }
}
