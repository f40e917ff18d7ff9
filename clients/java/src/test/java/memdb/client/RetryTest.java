package memdb.client;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Requests that must not be sent again, beyond the cases that all clients share. */
class RetryTest extends WithFakeNodes {
  @Test
  void aWriteAtALastingLimitFailsAtOnceAndStaysRetryable() {
    connect(3);
    List<CompletableFuture<?>> writes = List.of(
        async.set("k", "v"), async.cas("c", null, "v"), async.counter("n").addPlain(1));
    writes.forEach(write -> asked(1).refuseAtLastingLimit());
    writes.forEach(one -> assertTrue(Checks.failure(ErrorCode.MEMORY_FULL, Outcome.NOT_APPLIED, one).isRetryable()));
    assertNothingMoreIsSent();
  }

  @Test
  void theDeletionOfACounterIsNotRepeatedAfterAnUnknownOutcome() {
    connect(3);
    CompletableFuture<Void> refused = async.counter("n").delete();
    asked(1).refuse(ErrorCode.TIMEOUT, Outcome.UNKNOWN);
    Checks.failure(ErrorCode.TIMEOUT, Outcome.UNKNOWN, refused);
    CompletableFuture<Void> lost = async.counter("n").delete();
    asked(1).drop();
    Checks.failure(ErrorCode.CONNECTION_LOST, Outcome.UNKNOWN, lost);
    assertNothingMoreIsSent();
  }
}
