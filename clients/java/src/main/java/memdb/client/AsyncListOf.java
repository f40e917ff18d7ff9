package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The calls of a {@link ListOf} as futures, which behave as those of {@link AsyncMemDb}.
 *
 * @param <T> the type of the elements: {@code String} or {@code byte[]}
 */
public final class AsyncListOf<T> extends AsyncCollectionOf {
  private final ListCalls<T> calls;

  AsyncListOf(ListCalls<T> calls) {
    super(calls);
    this.calls = calls;
  }

  /** As {@link ListOf#asBytes}. */
  public AsyncListOf<byte[]> asBytes() {
    return new AsyncListOf<>(new ListCalls<>(calls.home, calls.key, Elements.BYTES));
  }

  /** As {@link ListOf#pushFirst}. */
  public CompletableFuture<Long> pushFirst(T element, Option... options) {
    return Call.futureOf(() -> calls.pushFirst(element, options));
  }

  /** As {@link ListOf#pushLast}. */
  public CompletableFuture<Long> pushLast(T element, Option... options) {
    return Call.futureOf(() -> calls.pushLast(element, options));
  }

  /** As {@link ListOf#pushFirstMany}. */
  public CompletableFuture<Long> pushFirstMany(Collection<T> many, Option... options) {
    return Call.futureOf(() -> calls.pushFirstMany(many, options));
  }

  /** As {@link ListOf#pushLastMany}. */
  public CompletableFuture<Long> pushLastMany(Collection<T> many, Option... options) {
    return Call.futureOf(() -> calls.pushLastMany(many, options));
  }

  /** As {@link ListOf#popFirst}. */
  public CompletableFuture<Optional<T>> popFirst(Option... options) {
    return Call.futureOf(() -> calls.popFirst(options));
  }

  /** As {@link ListOf#popLast}. */
  public CompletableFuture<Optional<T>> popLast(Option... options) {
    return Call.futureOf(() -> calls.popLast(options));
  }

  /** As {@link ListOf#popFirstMany}. */
  public CompletableFuture<List<T>> popFirstMany(int count, Option... options) {
    return Call.futureOf(() -> calls.popFirstMany(count, options));
  }

  /** As {@link ListOf#popLastMany}. */
  public CompletableFuture<List<T>> popLastMany(int count, Option... options) {
    return Call.futureOf(() -> calls.popLastMany(count, options));
  }

  /** As {@link ListOf#get}. */
  public CompletableFuture<Optional<T>> get(long index, Option... options) {
    return Call.futureOf(() -> calls.get(index, options));
  }

  /** As {@link ListOf#set}. */
  public CompletableFuture<Void> set(long index, T element, Option... options) {
    return Call.futureOf(() -> calls.set(index, element, options));
  }

  /** As {@link ListOf#range}. */
  public CompletableFuture<List<T>> range(long first, long last, Option... options) {
    return Call.futureOf(() -> calls.range(first, last, options));
  }

  /** As {@link ListOf#trim}. */
  public CompletableFuture<Void> trim(long first, long last, Option... options) {
    return Call.futureOf(() -> calls.trim(first, last, options));
  }

  /** As {@link ListOf#delete}. */
  public CompletableFuture<Long> delete(T element, Option... options) {
    return Call.futureOf(() -> calls.delete(element, options));
  }
}
