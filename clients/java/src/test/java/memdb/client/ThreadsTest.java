package memdb.client;

import static memdb.client.Checks.failure;
import static memdb.client.Checks.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Interrupts, cancelled futures, callbacks of the program, and the end of a client. */
class ThreadsTest extends WithFakeNodes {
  @Test
  void anInterruptEndsASentWriteAsUnknownAndLeavesTheFlagAndTheConnection() {
    connect(1);
    Thread caller = Thread.currentThread();
    Checks.beside(() -> asked(1)).thenRun(caller::interrupt);
    MemDbException error = assertThrows(MemDbException.class, () -> db.set("k", "v"));
    assertTrue(Thread.interrupted());
    Checks.is(ErrorCode.ABORTED, Outcome.UNKNOWN, error);
    assertTrue(Stream.of(error.getStackTrace()).anyMatch(frame -> frame.getClassName().equals(getClass().getName())));
    assertEquals(1, db.statistics().connections());
    assertNothingMoreIsSent();
  }

  @Test
  void aThreadThatIsInterruptedAlreadySendsNothing() {
    connect(1);
    Thread.currentThread().interrupt();
    refusal(ErrorCode.ABORTED, () -> db.set("k", "v"));
    refusal(ErrorCode.ABORTED, () -> db.cas("k", null, "v"));
    refusal(ErrorCode.ABORTED, () -> db.getMany(List.of("k")));
    assertTrue(Thread.interrupted());
    assertNothingMoreIsSent();
  }

  @Test
  void cancellingSaysWhatBecameOfTheOperation() {
    connect(1, builder -> builder.maxInFlight(1));
    CompletableFuture<Boolean> sent = async.cas("k", null, "v");
    CompletableFuture<Void> queued = async.set("k", "v");
    asked(1);
    Checks.is(ErrorCode.ABORTED, Outcome.NOT_APPLIED, cancel(queued));
    assertTrue(Checks.is(ErrorCode.ABORTED, Outcome.UNKNOWN, cancel(sent)).operationId().isPresent());
    assertNothingMoreIsSent();
  }

  @Test
  void aSerialOperationThatIsCancelledBetweenTwoCopiesStaysUnknown() {
    connect(1);
    CompletableFuture<Boolean> cas = async.cas("k", null, "v");
    asked(1).refuse(ErrorCode.TIMEOUT, Outcome.UNKNOWN);
    asked(1).refuse(ErrorCode.TIMEOUT, Outcome.UNKNOWN);
    untilStatistics("both copies have failed", statistics -> statistics.unknown() == 2);
    Checks.says("An earlier copy", Checks.is(ErrorCode.ABORTED, Outcome.UNKNOWN, cancel(cas)));
    pass(100);
    assertNothingMoreIsSent();
  }

  @Test
  void aCancelledBatchGivesEachOpenKeyItsFailure() {
    connect(1);
    CompletableFuture<List<KeyResult<Void>>> batch = async.setMany(Map.of("k", "v"));
    asked(1);
    assertTrue(batch.cancel(true));
    Throwable cause = Checks.result(batch.handle((results, error) -> error)).getCause();
    KeyResult<?> result = Checks.is(ErrorCode.ABORTED, Outcome.UNKNOWN, cause).results().get(0);
    Checks.is(ErrorCode.ABORTED, Outcome.UNKNOWN, result.error().orElseThrow());
  }

  @Test
  void aFutureThatTheProgramEndsStopsItsRetries() {
    connect(1);
    CompletableFuture<Void> write = async.set("k", "v");
    asked(1).refuse(ErrorCode.MEMORY_FULL, Outcome.NOT_APPLIED);
    untilStatistics("the refusal is read", statistics -> statistics.retries() == 1);
    assertInstanceOf(TimeoutException.class,
        Checks.result(write.orTimeout(0, TimeUnit.SECONDS).handle((done, error) -> error)));
    pass(100);
    assertNothingMoreIsSent();
  }

  @Test
  void callbacksThatBlockHoldUpNoReply() {
    connect(1);
    Semaphore never = new Semaphore(0);
    int callbacks = 2 * Runtime.getRuntime().availableProcessors() + 2;
    try {
      for (int at = 0; at < callbacks; at++) async.get("k").thenRun(never::acquireUninterruptibly);
      for (int at = 0; at < callbacks; at++) asked(1).value("v");
      Checks.until("a callback blocks", never::hasQueuedThreads);
      CompletableFuture<Optional<String>> read = Checks.beside(() -> db.get("k"));
      asked(1).value("v");
      assertEquals(Optional.of("v"), Checks.result(read));
    } finally {
      never.release(callbacks);
    }
  }

  @Test
  void aCallbackThatBlocksDoesNotHoldUpOneWhoseCallEndedInTheSameStep() {
    connect(1);
    Semaphore second = new Semaphore(0);
    CompletableFuture<?> first = async.get("k").exceptionally(timeout -> {
      second.acquireUninterruptibly();
      return Optional.empty();
    });
    async.get("k").whenComplete((value, timeout) -> second.release());
    pass(2000);
    Checks.until("both callbacks have run", first::isDone);
  }

  @Test
  void moreCallbacksThanThreadsMayWaitForTheClientAtOnce() {
    connect(1);
    int callbacks = 2 * Runtime.getRuntime().availableProcessors() + 2;
    List<CompletableFuture<Optional<String>>> reads = IntStream.range(0, callbacks)
        .mapToObj(
            at -> async.get("outer").thenApply(outer -> at % 2 == 0 ? db.get("inner") : async.get("inner").join()))
        .toList();
    reads.stream().map(read -> asked(1)).toList().forEach(outer -> outer.value("v"));
    // No inner read is answered before all callbacks wait.
    reads.stream().map(read -> asked(1)).toList().forEach(inner -> inner.value(inner.entry()));
    for (CompletableFuture<Optional<String>> read : reads) assertEquals(Optional.of("inner="), Checks.result(read));
  }

  @Test
  void aCallbackMayCloseTheClient() {
    connect(1);
    CompletableFuture<Void> closed = async.get("k").thenRun(db::close);
    asked(1).value("v");
    Checks.result(closed);
    refusal(ErrorCode.CLIENT_CLOSED, () -> db.get("k"));
  }

  @Test
  void closeWaitsForCallsUnderWayRefusesNewOnesAndEndsItsThreads() {
    Set<Thread> before = Thread.getAllStackTraces().keySet();
    connect(1, builder -> builder.maxInFlight(1));
    List<Thread> own = Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> !before.contains(thread) && thread.getName().matches("memdb-(timers|read|write).*"))
        .toList();
    assertEquals(3, own.size());
    List<CompletableFuture<Void>> writes = List.of(async.set("a", "v"), async.set("b", "v", Consistency.SERIAL));
    CompletableFuture<Void> closed = CompletableFuture.runAsync(db::close, work -> Loop.daemon("test", work).start());
    Checks.until("the client is closing", () -> engine.loop.get(() -> engine.isClosing));
    failure(ErrorCode.CLIENT_CLOSED, Outcome.NOT_APPLIED, async.set("c", "v"));
    asked(1).confirm();
    asked(1).refuse(ErrorCode.TIMEOUT, Outcome.UNKNOWN);
    FakeNode.Asked secondCopy = asked(1);
    assertFalse(closed.isDone());
    secondCopy.confirm();
    writes.forEach(Checks::result);
    Checks.result(closed);
    Checks.until("the threads end", () -> own.stream().noneMatch(Thread::isAlive));
  }

  private static Throwable cancel(CompletableFuture<?> future) {
    assertTrue(future.cancel(true));
    return Checks.result(future.handle((value, error) -> error)).getCause();
  }
}
