package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A map from fields to values, stored under one key.
 *
 * @param <T> the type of the elements: {@code String} or {@code byte[]}
 */
public final class HashOf<T> extends CollectionOf {
  private final HashCalls<T> calls;

  HashOf(HashCalls<T> calls) {
    super(calls);
    this.calls = calls;
  }

  /** {@return the same hash, with elements of any bytes} */
  public HashOf<byte[]> asBytes() {
    return new HashOf<>(new HashCalls<>(calls.home, calls.key, Elements.BYTES));
  }

  /** {@return the value of a field} */
  public Optional<T> get(T field, Option... options) {
    return calls.get(field, options).await();
  }

  /** {@return the values of some fields, in their order} */
  public List<Optional<T>> getMany(Collection<T> fields, Option... options) {
    return calls.getMany(fields, options).await();
  }

  /** {@return all fields and values, from one reply} Use {@link #scan} for a large hash. */
  public Map<T, T> getAll(Option... options) {
    return calls.getAll(options).await();
  }

  /** {@return whether the hash has this field} */
  public boolean contains(T field, Option... options) {
    return calls.contains(field, options).await();
  }

  /** Stores a value, and returns whether the field is new. */
  public boolean set(T field, T value, Option... options) {
    return calls.set(field, value, options).await();
  }

  /** Stores several values in one step, and returns how many fields are new. */
  public long setMany(Map<T, T> entries, Option... options) {
    return calls.setMany(entries, options).await();
  }

  /** Stores a value unless the field exists, and returns whether it did. */
  public boolean setIfAbsent(T field, T value, Option... options) {
    return calls.setIfAbsent(field, value, options).await();
  }

  /** Adds to a field that holds a 64-bit integer, and returns the sum. An absent field counts as 0. */
  public long increment(T field, long amount, Option... options) {
    return calls.increment(field, amount, options).await();
  }

  /** Deletes a field, and returns whether it existed. */
  public boolean delete(T field, Option... options) {
    return calls.delete(field, options).await();
  }

  /** Deletes several fields in one step, and returns how many existed. */
  public long deleteMany(Collection<T> fields, Option... options) {
    return calls.deleteMany(fields, options).await();
  }

  /** {@return the fields with their values, in no particular order} One that exists throughout comes exactly once. */
  public Cursor<Map.Entry<T, T>> scan(Option... options) {
    return calls.scan(options);
  }
}
