package memdb.client;

import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * One call of a program. It is made once, either by {@link #await} or by {@link #future}. Subclasses run in steps of
 * the loop, and end the call once with {@link #succeed} or {@link #fail}.
 */
abstract class Call<T> implements Receiver<T> {
  final Engine engine;
  /** Notifies the program that the call has ended. Null if the thread that ends the call does that itself. */
  private Runnable delivery;
  private boolean isEnded;
  private T value;
  private MemDbException error;

  Call(Engine engine) {
    this.engine = engine;
  }

  abstract void start();

  /** Ends a running call within this step, because the program no longer waits for it. */
  abstract void abort();

  /** Fails a call that has not started. */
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

  /** Waits for the result. An interrupt aborts the call, and leaves the thread's interrupt flag set. */
  T await() {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    delivery = () -> engine.loop.afterwards(() -> ended.complete(null));
    boolean isInterrupted = Thread.currentThread().isInterrupted();
    engine.loop.run(() -> begin(isInterrupted));
    if (!Engine.await(ended)) engine.loop.run(this::abortUnlessEnded);
    if (error != null) throw error.here();
    return value;
  }

  /** The future is completed on the callback pool, since completing it runs the program's code. */
  final CompletableFuture<T> future() {
    Promise promise = new Promise();
    delivery = () -> engine.callbacks.run(promise::settle);
    engine.loop.run(() -> begin(false));
    return promise;
  }

  /** Makes the call for the client itself, within a step, and also while the client closes. */
  final void startInside(Consumer<T> onSuccess, Consumer<MemDbException> onFailure) {
    delivery = () -> engine.loop.soon(error == null ? () -> onSuccess.accept(value) : () -> onFailure.accept(error));
    engine.onCallBegun();
    start();
  }

  /** Makes the call in the place of another, which ends in the same moment. */
  final void startFor(Call<T> outer) {
    delivery = () -> {
      if (error == null) outer.succeed(value);
      else outer.fail(error);
    };
    engine.onCallBegun();
    start();
  }

  /** Aborts a call that {@link #startInside} has made, unless it has ended. */
  final void abortInside() {
    if (!isEnded) abort();
  }

  /** A call whose work is done. It can only be awaited. */
  static <T> Call<T> ended(Engine engine, T result) {
    return new Call<>(engine) {
      @Override
      T await() {
        return result;
      }

      @Override
      void start() {
        throw new IllegalStateException("invariant: a call that has ended is started");
      }

      @Override
      void abort() {
        throw new IllegalStateException("invariant: a call that has ended is aborted");
      }
    };
  }

  /** Makes the call. An exception for invalid arguments also goes into the future. */
  static <T> CompletableFuture<T> futureOf(Supplier<Call<T>> call) {
    return orRefusal(() -> call.get().future());
  }

  static <T> CompletableFuture<T> orRefusal(Supplier<CompletableFuture<T>> call) {
    try {
      return call.get();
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
   * A program that completes this future itself aborts the call, as {@code cancel} and {@code orTimeout} do. If the
   * call has a result already, that result wins, so that no outcome of a write and no event of a watch is lost.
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

    /** Aborts the call. False if it had ended already; this future then has its result. */
    private boolean stop() {
      if (isDone()) return false;
      engine.loop.run(Call.this::abortUnlessEnded);
      if (error != null && error.code() == ErrorCode.ABORTED) return true;
      settle();
      return false;
    }
  }
}
