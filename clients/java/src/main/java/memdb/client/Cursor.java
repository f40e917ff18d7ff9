package memdb.client;

import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * Items that come from the cluster one reply at a time: the keys of a scan, or the events of a {@link Watch}. A cursor
 * buffers one reply, and fetches the next when the program has consumed it. It serves one caller at a time, and can be
 * iterated once. After a failure or an interrupt, the next call resumes at the same place.
 *
 * @param <T> the type of the items
 */
public abstract class Cursor<T> implements Iterable<T>, AutoCloseable {
  final Engine engine;
  private final ArrayDeque<T> items = new ArrayDeque<>();
  private boolean hasMore = true;
  private Next waiting;

  Cursor(Engine engine) {
    this.engine = engine;
  }

  /**
   * Waits for the next item.
   *
   * @return the item, or nothing at the end
   * @throws MemDbException when the cluster gave no answer, or the thread was interrupted
   */
  public final Optional<T> next() {
    return new Next().await();
  }

  /** As {@link #next}, without waiting. Cancelling the future loses no item. */
  public final CompletableFuture<Optional<T>> nextAsync() {
    return new Next().future();
  }

  /** {@return an iterator whose {@code hasNext} waits and throws as {@link #next} does} */
  @Override
  public final Iterator<T> iterator() {
    return new Iterator<>() {
      private Optional<T> ahead = Optional.empty();

      @Override
      public boolean hasNext() {
        if (ahead.isEmpty()) ahead = Cursor.this.next();
        return ahead.isPresent();
      }

      @Override
      public T next() {
        if (!hasNext()) throw new NoSuchElementException();
        T item = ahead.orElseThrow();
        ahead = Optional.empty();
        return item;
      }
    };
  }

  /** {@return the remaining items as a stream, which waits and throws as {@link #next} does} */
  public final Stream<T> stream() {
    return StreamSupport.stream(Spliterators.spliteratorUnknownSize(iterator(), Spliterator.ORDERED), false);
  }

  /**
   * Ends the cursor, and any call that is waiting on it. An idle one need not be closed. But a node keeps the moment of a
   * large, unfinished read of a space until then, for up to five minutes.
   */
  @Override
  public final void close() {
    engine.loop.run(this::end);
  }

  /** Requests more items, and later calls {@link #onItems} or {@link #onFailure}. */
  abstract void fetch();

  /** Abandons the running fetch; neither {@link #onItems} nor {@link #onFailure} is called for it. */
  abstract void stopFetch();

  /** Called when the program is given this item. */
  void onTaken(T item) {}

  /** Called when the program closes it. */
  void onEnded() {}

  /** Whether the cursor ends without a failure when its client is closed. */
  boolean endsWithClient() {
    return false;
  }

  final Call<Optional<T>> nextCall() {
    return new Next();
  }

  /** Makes an item that was taken the next one again. */
  final void putBack(T item) {
    items.addFirst(item);
  }

  final void onItems(List<T> more, boolean isLast) {
    items.addAll(more);
    hasMore = !isLast;
    serve();
  }

  final void onFailure(MemDbException error) {
    takeWaiting().fail(error);
  }

  final void end() {
    items.clear();
    hasMore = false;
    onEnded();
    if (waiting == null) return;
    stopFetch();
    serve();
  }

  private void serve() {
    if (items.isEmpty() && hasMore) {
      fetch();
      return;
    }
    Optional<T> item = Optional.ofNullable(items.poll());
    item.ifPresent(this::onTaken);
    takeWaiting().succeed(item);
  }

  private Next takeWaiting() {
    Next call = waiting;
    waiting = null;
    return call;
  }

  private final class Next extends Call<Optional<T>> {
    Next() {
      super(Cursor.this.engine);
    }

    @Override
    void start() {
      if (waiting != null) {
        fail(Failures.badArgument("Another call waits for this cursor: wait for it, or cancel it."));
        return;
      }
      waiting = this;
      serve();
    }

    @Override
    void abort() {
      stopFetch();
      onFailure(Failures.abortedUnsent());
    }

    @Override
    void refuse(MemDbException reason) {
      if (reason.code() == ErrorCode.CLIENT_CLOSED && endsWithClient()) succeed(Optional.empty());
      else fail(reason);
    }
  }
}
