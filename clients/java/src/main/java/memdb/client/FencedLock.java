package memdb.client;

import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A lock that was granted; {@link MemDb#lock} makes one. It renews its lease until it is closed, or lost. It belongs to
 * no thread.
 *
 * <pre>{@code
 * try (FencedLock lock = db.lock("report")) {
 *   write(report, lock.token());
 * }
 * }</pre>
 */
public final class FencedLock implements AutoCloseable {
  private final Engine engine;
  private final LockHolder holder;
  private final long token;

  FencedLock(Engine engine, LockHolder holder, long token) {
    this.engine = engine;
    this.holder = holder;
    this.token = token;
  }

  /**
   * {@return the fencing token, which is greater than that of every earlier holder} Send it with each write, and let
   * the resource refuse a token below the highest that it has seen.
   */
  public long token() {
    return token;
  }

  /** {@return false before anybody else can hold the lock, and from then on} A process may pause just after asking. */
  public boolean isHeld() {
    return engine.loop.get(holder::isHeld);
  }

  /**
   * Calls the listener on the callback pool, with the reason, if the lock ends otherwise than by {@link #close}. That
   * includes a loss before this call, and the closing of the client.
   */
  public void onLoss(Consumer<MemDbException> listener) {
    Arguments.given("listener", listener);
    engine.loop.run(() -> holder.lost.thenAccept(reason -> engine.callbacks.run(() -> listener.accept(reason))));
  }

  /**
   * Passes the lock on. It may be called again, and never throws: if the cluster does not answer, the lock ends with
   * its lease. An interrupt ends only the waiting for the answer.
   */
  @Override
  public void close() {
    Engine.await(release(engine.loop::afterwards));
  }

  /** As {@link #close}, without waiting. */
  public CompletableFuture<Void> closeAsync() {
    return release(engine.callbacks::run);
  }

  private CompletableFuture<Void> release(Consumer<Runnable> outsideTheStep) {
    CompletableFuture<Void> released = new CompletableFuture<>();
    engine.loop.run(() -> {
      holder.release();
      holder.left.thenRun(() -> outsideTheStep.accept(() -> released.complete(null)));
    });
    return released;
  }
}
