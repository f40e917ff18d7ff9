package memdb.client;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * What hashes, sets, sorted sets and lists share. A collection exists while it has elements: an absent key is an empty
 * one. Every call is atomic and linearizable, and a write takes effect once, however often it had to be sent.
 *
 * <p>{@link #clear} and the calls about expiry work on the key whatever it holds. All others fail with
 * {@link ErrorCode#WRONG_TYPE} if it holds another type. The only option of a call is {@link Option#timeout}.
 */
public abstract class CollectionOf {
  private final CollectionCalls<?> calls;

  CollectionOf(CollectionCalls<?> calls) {
    this.calls = calls;
  }

  /** {@return the number of elements} */
  public long size(Option... options) {
    return calls.size(options).await();
  }

  /** Deletes the key with all elements, and returns whether it existed. */
  public boolean clear(Option... options) {
    return calls.clear(options).await();
  }

  /** Lets the whole collection expire after this time, which later writes keep. Returns false if the key is absent. */
  public boolean expire(Duration ttl, Option... options) {
    return calls.expire(ttl, options).await();
  }

  /** As {@link #expire}, at a point in time. One in the past deletes the collection. */
  public boolean expireAt(Instant deadline, Option... options) {
    return calls.expireAt(deadline, options).await();
  }

  /** Removes the expiry, and returns whether there was one. */
  public boolean persist(Option... options) {
    return calls.persist(options).await();
  }

  /** {@return when the collection expires} It is empty if the collection never does, or is absent. */
  public Optional<Instant> expiresAt(Option... options) {
    return calls.expiresAt(options).await();
  }
}
