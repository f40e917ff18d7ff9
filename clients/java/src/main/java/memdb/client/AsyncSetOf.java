package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * The calls of a {@link SetOf} as futures, which behave as those of {@link AsyncMemDb}.
 *
 * @param <T> the type of the elements: {@code String} or {@code byte[]}
 */
public final class AsyncSetOf<T> extends AsyncCollectionOf {
  private final SetCalls<T> calls;

  AsyncSetOf(SetCalls<T> calls) {
    super(calls);
    this.calls = calls;
  }

  /** As {@link SetOf#asBytes}. */
  public AsyncSetOf<byte[]> asBytes() {
    return new AsyncSetOf<>(new SetCalls<>(calls.home, calls.key, Elements.BYTES));
  }

  /** As {@link SetOf#add}. */
  public CompletableFuture<Boolean> add(T member, Option... options) {
    return Call.futureOf(() -> calls.add(member, options));
  }

  /** As {@link SetOf#addMany}. */
  public CompletableFuture<Long> addMany(Collection<T> members, Option... options) {
    return Call.futureOf(() -> calls.addMany(members, options));
  }

  /** As {@link SetOf#delete}. */
  public CompletableFuture<Boolean> delete(T member, Option... options) {
    return Call.futureOf(() -> calls.delete(member, options));
  }

  /** As {@link SetOf#deleteMany}. */
  public CompletableFuture<Long> deleteMany(Collection<T> members, Option... options) {
    return Call.futureOf(() -> calls.deleteMany(members, options));
  }

  /** As {@link SetOf#contains}. */
  public CompletableFuture<Boolean> contains(T member, Option... options) {
    return Call.futureOf(() -> calls.contains(member, options));
  }

  /** As {@link SetOf#getAll}. */
  public CompletableFuture<Set<T>> getAll(Option... options) {
    return Call.futureOf(() -> calls.getAll(options));
  }

  /** As {@link SetOf#pop}. */
  public CompletableFuture<Optional<T>> pop(Option... options) {
    return Call.futureOf(() -> calls.pop(options));
  }

  /** As {@link SetOf#popMany}. */
  public CompletableFuture<List<T>> popMany(int count, Option... options) {
    return Call.futureOf(() -> calls.popMany(count, options));
  }
}
