package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The calls of a {@link HashOf} as futures, which behave as those of {@link AsyncMemDb}.
 *
 * @param <T> the type of the elements: {@code String} or {@code byte[]}
 */
public final class AsyncHashOf<T> extends AsyncCollectionOf {
  private final HashCalls<T> calls;

  AsyncHashOf(HashCalls<T> calls) {
    super(calls);
    this.calls = calls;
  }

  /** As {@link HashOf#asBytes}. */
  public AsyncHashOf<byte[]> asBytes() {
    return new AsyncHashOf<>(new HashCalls<>(calls.home, calls.key, Elements.BYTES));
  }

  /** As {@link HashOf#get}. */
  public CompletableFuture<Optional<T>> get(T field, Option... options) {
    return Call.futureOf(() -> calls.get(field, options));
  }

  /** As {@link HashOf#getMany}. */
  public CompletableFuture<List<Optional<T>>> getMany(Collection<T> fields, Option... options) {
    return Call.futureOf(() -> calls.getMany(fields, options));
  }

  /** As {@link HashOf#getAll}. */
  public CompletableFuture<Map<T, T>> getAll(Option... options) {
    return Call.futureOf(() -> calls.getAll(options));
  }

  /** As {@link HashOf#contains}. */
  public CompletableFuture<Boolean> contains(T field, Option... options) {
    return Call.futureOf(() -> calls.contains(field, options));
  }

  /** As {@link HashOf#set}. */
  public CompletableFuture<Boolean> set(T field, T value, Option... options) {
    return Call.futureOf(() -> calls.set(field, value, options));
  }

  /** As {@link HashOf#setMany}. */
  public CompletableFuture<Long> setMany(Map<T, T> entries, Option... options) {
    return Call.futureOf(() -> calls.setMany(entries, options));
  }

  /** As {@link HashOf#setIfAbsent}. */
  public CompletableFuture<Boolean> setIfAbsent(T field, T value, Option... options) {
    return Call.futureOf(() -> calls.setIfAbsent(field, value, options));
  }

  /** As {@link HashOf#increment}. */
  public CompletableFuture<Long> increment(T field, long amount, Option... options) {
    return Call.futureOf(() -> calls.increment(field, amount, options));
  }

  /** As {@link HashOf#delete}. */
  public CompletableFuture<Boolean> delete(T field, Option... options) {
    return Call.futureOf(() -> calls.delete(field, options));
  }

  /** As {@link HashOf#deleteMany}. */
  public CompletableFuture<Long> deleteMany(Collection<T> fields, Option... options) {
    return Call.futureOf(() -> calls.deleteMany(fields, options));
  }
}
