package memdb.client;

import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * One call of a program. It is made once, either by {@link #await} or by {@link #future}. Subclasses run in steps of
 * the loop, and end the call once with {@link #succeed} or {@link #fail}.
 */
abstract class Call<T> implements Receiver<T> {
  final Engine engine;
  /** Tells the program that the call has ended. Null where the thread that ends the call does that itself. */
  private Runnable delivery;
  private boolean isEnded;
  private T value;
  private MemDbException error;

  Call(Engine engine) {
    this.engine = engine;
  }

  abstract void start();

  /** Ends the call within this step, since the program does not wait any more. It has started, and has not ended. */
  abstract void abort();

  /** Ends a call that is not even started. */
  void refuse(MemDbException reason) {
    fail(reason);
  }

  @Override
  public final void succeed(T result) {
    value = result;
    end();
  }

  @Override
  public final void fail(MemDbException failure) {
    error = failure;
    end();
  }

  /** Waits for the result. An interrupt aborts the call, and leaves the flag of the thread set. */
  final T await() {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    delivery = () -> engine.loop.afterwards(() -> ended.complete(null));
    boolean isInterrupted = Thread.currentThread().isInterrupted();
    engine.loop.run(() -> begin(isInterrupted));
    if (!Engine.await(ended)) engine.loop.run(this::abortUnlessEnded);
    if (error != null) throw error.here();
    return value;
  }

  /** The future is completed on a thread of the callbacks, since it runs code of the program then. */
  final CompletableFuture<T> future() {
    Promise promise = new Promise();
    delivery = () -> engine.callbacks.run(promise::settle);
    engine.loop.run(() -> begin(false));
    return promise;
  }

  /** Makes the call, and puts a refusal of its arguments into the future, too. */
  static <T> CompletableFuture<T> futureOf(Supplier<Call<T>> call) {
    try {
      return call.get().future();
    } catch (MemDbException refusal) {
      return CompletableFuture.failedFuture(refusal);
    }
  }

  private void begin(boolean isInterrupted) {
    engine.onCallBegun();
    if (engine.isClosing) refuse(Failures.closed());
    else if (isInterrupted) refuse(Failures.abortedUnsent());
    else start();
  }

  private void abortUnlessEnded() {
    if (isEnded) return;
    delivery = null;
    abort();
  }

  private void end() {
    if (isEnded) throw new IllegalStateException("invariant: a call ended twice");
    isEnded = true;
    engine.onCallEnded();
    if (delivery != null) delivery.run();
  }

  /**
   * A program that completes this future itself aborts the call, as {@code cancel} and {@code orTimeout} do. A result
   * that the call has already wins, so that neither the outcome of a write nor an event of a watch is lost.
   */
  private final class Promise extends CompletableFuture<T> {
    @Override
    public boolean cancel(boolean mayInterrupt) {
      if (stop()) {
        CancellationException cancelled = new CancellationException(error.getMessage());
        cancelled.initCause(error);
        super.completeExceptionally(cancelled);
      }
      return isCancelled();
    }

    @Override
    public boolean complete(T given) {
      return stop() && super.complete(given);
    }

    @Override
    public boolean completeExceptionally(Throwable given) {
      Objects.requireNonNull(given);
      return stop() && super.completeExceptionally(given);
    }

    void settle() {
      if (error == null) super.complete(value);
      else super.completeExceptionally(error);
    }

    /** Whether the call was aborted. Otherwise this future has its result afterwards. */
    private boolean stop() {
      if (isDone()) return false;
      engine.loop.run(Call.this::abortUnlessEnded);
      if (error != null && error.code() == ErrorCode.ABORTED) return true;
      settle();
      return false;
    }
  }
}
