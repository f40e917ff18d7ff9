package memdb.client;

import java.util.List;
import java.util.Optional;

/**
 * The result for one key of a batch.
 *
 * @param <V> the type of values; {@code Void} in a batch of writes
 */
public final class KeyResult<V> {
  private final byte[] key;
  private final V value;
  private final MemDbException error;

  KeyResult(byte[] key, V value, MemDbException error) {
    this.key = key;
    this.value = value;
    this.error = error;
  }

  /** The failure of a batch, which is that of its first key that has failed; null if all have succeeded. */
  static <V> MemDbException failureOf(List<KeyResult<V>> results, boolean isWrite) {
    List<KeyResult<V>> failed = results.stream().filter(result -> result.error != null).toList();
    if (failed.isEmpty()) return null;
    MemDbException first = failed.get(0).error;
    boolean mayHaveWritten =
        isWrite && results.stream().anyMatch(one -> one.error == null || one.error.outcome() == Outcome.UNKNOWN);
    Outcome outcome = mayHaveWritten ? Outcome.UNKNOWN : Outcome.NOT_APPLIED;
    String message = failed.size() + " of " + results.size() + " keys failed (see results())"
        + (outcome == first.outcome() ? "" : ", and others may be written")
        + ". The first is at index " + results.indexOf(failed.get(0)) + ": " + first.getMessage();
    return first.ofBatch(results, outcome, message);
  }

  /** {@return the key as text} */
  public String key() {
    return Arguments.text(key);
  }

  /** {@return the key} */
  public byte[] keyBytes() {
    return key;
  }

  /**
   * {@return the value that was read, or nothing where the key has none}
   *
   * @throws MemDbException the failure of this key, so that a failure is never taken for an absent key
   */
  public Optional<V> value() {
    if (error != null) throw error.here();
    return Optional.ofNullable(value);
  }

  /** {@return why this key failed, or nothing where it succeeded} */
  public Optional<MemDbException> error() {
    return Optional.ofNullable(error);
  }

  /** Shows the key, and its value or its error. */
  @Override
  public String toString() {
    return "KeyResult[key=" + key() + (error == null ? ", value=" + value() : ", error=" + error) + "]";
  }
}
