package memdb.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Which requests are sent again, beyond the cases that all clients share. */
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
  void theDeletionOfACounterWithPlainAddsIsNotRepeatedAfterAnUnknownOutcome() {
    connect(3);
    CompletableFuture<Void> refused = async.counter("n").delete();
    asked(1).reply(0, new byte[] {2});
    asked(1).refuse(ErrorCode.TIMEOUT, Outcome.UNKNOWN);
    Checks.failure(ErrorCode.TIMEOUT, Outcome.UNKNOWN, refused);
    CompletableFuture<Void> lost = async.counter("n").delete();
    asked(1).reply(0, new byte[] {2});
    asked(1).drop();
    Checks.failure(ErrorCode.CONNECTION_LOST, Outcome.UNKNOWN, lost);
    assertNothingMoreIsSent();
  }

  @Test
  void aWriteThatIsRefusedShortlyBeforeItsDeadlineEndsWithTheRefusal() {
    connect(3);
    CompletableFuture<Void> write = async.set("k", "v");
    FakeNode.Asked asked = asked(1);
    pass(1800);
    asked.refuse(ErrorCode.MEMORY_FULL, Outcome.NOT_APPLIED);
    Checks.failure(ErrorCode.MEMORY_FULL, Outcome.NOT_APPLIED, write);
    assertNothingMoreIsSent();
  }

  @Test
  void aRefusedWriteWhosePauseEndsLateIsNotSentAgain() {
    connect(3);
    CompletableFuture<Void> write = async.set("k", "v");
    asked(1).refuse(ErrorCode.MEMORY_FULL, Outcome.NOT_APPLIED);
    untilStatistics("the write pauses", statistics -> statistics.retries() == 1);
    pass(1800);
    Checks.failure(ErrorCode.MEMORY_FULL, Outcome.NOT_APPLIED, write);
    assertNothingMoreIsSent();
  }

  @Test
  void aRefusedSerialWriteIsNotHedgedJustAfterItWasSentAgain() {
    connect(3);
    CompletableFuture<?> write = async.cas("k", null, "v");
    FakeNode.Asked first = asked(1);
    pass(799);
    first.refuse(ErrorCode.MEMORY_FULL, Outcome.NOT_APPLIED);
    untilStatistics("the write pauses", statistics -> statistics.retries() == 1);
    // A hedge is considered after 800 ms and after 1,280 ms.
    pass(1);
    pass(470);
    FakeNode.Asked second = asked(2);
    pass(20);
    second.refuseAtLastingLimit();
    Checks.failure(ErrorCode.MEMORY_FULL, Outcome.NOT_APPLIED, write);
    assertNothingMoreIsSent();
  }

  @Test
  void aReadLeavesANodeThatHasAnsweredAnotherCallAndThenFrozen() {
    connect(3);
    CompletableFuture<Optional<String>> answered = async.get("other");
    CompletableFuture<Optional<String>> read = async.get("k");
    freezeAfter(answered, 2);
    asked(2).value("v");
    assertEquals(Optional.of("v"), Checks.result(read));
  }

  @Test
  void aReadDoesNotLeaveSuchANodeAheadOfAnEarlierWriteToItsKey() {
    connect(3);
    CompletableFuture<Optional<String>> answered = async.get("other");
    async.set("k", "v");
    async.get("k");
    async.getMany(List.of("k"));
    freezeAfter(answered, 4);
    assertEquals(0, db.statistics().retries());
  }

  /** Node 1 answers the first of so many requests, and says nothing for the next three checks. */
  private void freezeAfter(CompletableFuture<?> answered, int requests) {
    FakeNode.Asked first = asked(1);
    for (int at = 1; at < requests; at++) asked(1);
    node(1).isMute = true;
    first.value("v");
    Checks.result(answered);
    for (int check = 0; check < 3; check++) pass(500);
  }
}
