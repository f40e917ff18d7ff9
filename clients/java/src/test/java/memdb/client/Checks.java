package memdb.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.junit.jupiter.api.function.Executable;

/** Helpers that wait for events and check failures. */
final class Checks {
  /** Far beyond what anything here takes on a busy machine. An event that is missing fails its test after this. */
  static final Duration PATIENCE = Duration.ofSeconds(60);

  private Checks() {}

  static <T> T result(Future<T> future) {
    try {
      return future.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    } catch (InterruptedException | ExecutionException | TimeoutException failure) {
      throw new AssertionError(failure);
    }
  }

  static MemDbException failure(ErrorCode code, Outcome outcome, CompletableFuture<?> future) {
    return is(code, outcome, result(future.handle((value, error) -> error)));
  }

  /** The call throws this code, and had no effect. */
  static MemDbException refusal(ErrorCode code, Executable call) {
    return is(code, Outcome.NOT_APPLIED, assertThrows(MemDbException.class, call));
  }

  static MemDbException is(ErrorCode code, Outcome outcome, Throwable thrown) {
    MemDbException error = assertInstanceOf(MemDbException.class, thrown);
    assertEquals(code + " " + outcome, error.code() + " " + error.outcome(), error.getMessage());
    return error;
  }

  static void says(String part, Throwable error) {
    assertTrue(error.getMessage().contains(part), error.getMessage());
  }

  /** Waits until another thread has made this true. */
  static void until(String what, Supplier<Boolean> holds) {
    long end = System.nanoTime() + PATIENCE.toNanos();
    while (!holds.get()) {
      assertTrue(System.nanoTime() < end, "it never happened that " + what);
      LockSupport.parkNanos(200_000);
    }
  }

  static <T> T next(BlockingQueue<T> queue, String what) {
    until(what, () -> !queue.isEmpty());
    return queue.remove();
  }

  /** Runs the work on a thread of its own. */
  static <T> CompletableFuture<T> beside(Supplier<T> work) {
    CompletableFuture<T> future = new CompletableFuture<>();
    Loop.daemon("test", () -> {
      try {
        future.complete(work.get());
      } catch (RuntimeException | Error failure) {
        future.completeExceptionally(failure);
      }
    }).start();
    return future;
  }
}
