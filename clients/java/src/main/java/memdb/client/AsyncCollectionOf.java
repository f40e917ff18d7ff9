package memdb.client;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The calls of a {@link CollectionOf} as futures, which behave as those of {@link AsyncMemDb}. */
public abstract class AsyncCollectionOf {
  private final CollectionCalls<?> calls;

  AsyncCollectionOf(CollectionCalls<?> calls) {
    this.calls = calls;
  }

  /** As {@link CollectionOf#size}. */
  public CompletableFuture<Long> size(Option... options) {
    return Call.futureOf(() -> calls.size(options));
  }

  /** As {@link CollectionOf#clear}. */
  public CompletableFuture<Boolean> clear(Option... options) {
    return Call.futureOf(() -> calls.clear(options));
  }

  /** As {@link CollectionOf#expire}. */
  public CompletableFuture<Boolean> expire(Duration ttl, Option... options) {
    return Call.futureOf(() -> calls.expire(ttl, options));
  }

  /** As {@link CollectionOf#expireAt}. */
  public CompletableFuture<Boolean> expireAt(Instant deadline, Option... options) {
    return Call.futureOf(() -> calls.expireAt(deadline, options));
  }

  /** As {@link CollectionOf#persist}. */
  public CompletableFuture<Boolean> persist(Option... options) {
    return Call.futureOf(() -> calls.persist(options));
  }

  /** As {@link CollectionOf#expiresAt}. */
  public CompletableFuture<Optional<Instant>> expiresAt(Option... options) {
    return Call.futureOf(() -> calls.expiresAt(options));
  }
}
