package memdb.client;

import static memdb.client.Checks.failure;
import static memdb.client.Checks.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Time limits, queues, and nodes that do not keep up. */
class BoundsTest extends WithFakeNodes {
  @Test
  void oneOperationMoreThanMaxQueuedIsRefusedAndTheOthersSucceed() {
    connect(1, builder -> builder.maxInFlight(1).maxQueued(2));
    List<CompletableFuture<Void>> writes = IntStream.range(0, 3).mapToObj(at -> async.set("k" + at, "v")).toList();
    Checks.says("maxQueued", refusal(ErrorCode.QUEUE_FULL, () -> db.set("one more", "v")));
    for (CompletableFuture<Void> write : writes) {
      asked(1).confirm();
      Checks.result(write);
    }
    assertEquals(new Statistics(4, 3, 1, 0, 0, 0, 0, 0, 0, 1), db.statistics());
    assertNothingMoreIsSent();
  }

  @Test
  void aWriteThatStillWaitsAtItsDeadlineIsNeverSent() {
    connect(1, builder -> builder.maxInFlight(1));
    async.set("first", "v");
    CompletableFuture<Void> waiting = async.set("second", "v", Option.timeout(Duration.ofMillis(100)));
    pass(100);
    failure(ErrorCode.TIMEOUT, Outcome.NOT_APPLIED, waiting);
    asked(1).confirm();
    assertNothingMoreIsSent();
  }

  @Test
  void aNodeThatDoesNotReadBlocksNoCallerAndIsSentNoMoreThanAWindow() {
    connect(1);
    node(1).reads = new Semaphore(0);
    async.get("the last request that is read");
    asked(1);
    byte[] value = new byte[8_000_000];
    List<CompletableFuture<Void>> writes = IntStream.range(0, 4).mapToObj(at -> async.set("k" + at, value)).toList();
    assertEquals(3, db.statistics().queued());
    pass(2000);
    failure(ErrorCode.TIMEOUT, Outcome.UNKNOWN, writes.get(0));
    failure(ErrorCode.TIMEOUT, Outcome.NOT_APPLIED, writes.get(3));
    node(1).reads.release(2);
  }

  @Test
  void whatStaysRefusedEndsAtTheDeadlineWithTheLastRefusal() {
    connect(1);
    CompletableFuture<Void> write = async.set("k", "v", Option.timeout(Duration.ofMillis(20)));
    while (db.statistics().inProgress() == 1) {
      long retries = db.statistics().retries();
      asked(1).refuse(ErrorCode.MEMORY_FULL, Outcome.NOT_APPLIED);
      untilStatistics("the refusal is read", now -> now.retries() > retries || now.inProgress() == 0);
      pass(4L << retries);
    }
    Checks.says("times within 20 ms", failure(ErrorCode.MEMORY_FULL, Outcome.NOT_APPLIED, write));
  }

  @Test
  void anOverloadedNodeIsLeftAloneForAMoment() {
    connect(1);
    async.set("first", "v");
    asked(1).refuse(ErrorCode.OVERLOADED, Outcome.NOT_APPLIED);
    untilStatistics("the refusal is read", statistics -> statistics.retries() == 1);
    async.set("second", "v");
    assertEquals(1, db.statistics().queued());
    pass(4);
    assertEquals(Set.of("first=v", "second=v"), Set.of(asked(1).entry(), asked(1).entry()));
  }

  @Test
  void whatWouldWaitForMoreThanHalfOfItsTimeIsTurnedAway() {
    connect(1, builder -> builder.maxInFlight(1).timeout(Duration.ofSeconds(60)));
    for (int at = 0; at < 20; at++) async.set("k" + at, "v");
    for (int answered = 1; answered <= 3; answered++) {
      pass(100);
      asked(1).confirm();
      Checks.until("the next one is sent", () -> !cluster.requests.isEmpty());
    }
    // Sixteen wait, and each takes 100 ms.
    CompletableFuture<Void> hasty = async.set("hasty", "v", Option.timeout(Duration.ofSeconds(3)));
    async.set("patient", "v", Option.timeout(Duration.ofSeconds(4)));
    pass(4);
    Checks.says("does not keep up", failure(ErrorCode.OVERLOADED, Outcome.NOT_APPLIED, hasty));
    assertEquals(17, db.statistics().queued());
  }

  @Test
  void aReadLeavesASilentNodeAndWaitsForOneThatSpeaks() {
    connect(2);
    CompletableFuture<Optional<String>> slow = async.get("slow");
    FakeNode.Asked waitedFor = asked(1);
    CompletableFuture<?> quick = async.get("quick");
    asked(1).value("v");
    Checks.result(quick);
    node(1).isMute = true;
    CompletableFuture<Optional<String>> unheard = async.get("unheard");
    asked(1);
    pass(499);
    assertEquals(0, db.statistics().retries());
    pass(1);
    assertEquals(1, db.statistics().retries());
    asked(2).value("elsewhere");
    waitedFor.value("at last");
    assertEquals(Optional.of("elsewhere"), Checks.result(unheard));
    assertEquals(Optional.of("at last"), Checks.result(slow));
  }

  @Test
  void aSlowReadStaysOnceTheNodeThatItLeftHasSpoken() {
    connect(2);
    CompletableFuture<Optional<String>> slow = async.get("slow");
    FakeNode.Asked left = asked(1);
    CompletableFuture<?> write = async.set("other", "v");
    FakeNode.Asked waiting = asked(1);
    pass(500);
    FakeNode.Asked second = asked(2);
    left.value("too late");
    waiting.refuse(ErrorCode.NOT_PERMITTED, Outcome.NOT_APPLIED);
    failure(ErrorCode.NOT_PERMITTED, Outcome.NOT_APPLIED, write);
    pass(600);
    assertEquals(1, db.statistics().retries());
    second.value("at last");
    assertEquals(Optional.of("at last"), Checks.result(slow));
  }

  @Test
  void awaitQuorumGivesNothingWhenItsTimeIsOverAndThrowsWhatElseFails() {
    connect(1);
    CompletableFuture<Optional<QuorumResult>> late =
        Checks.beside(() -> db.quorumGet("k").awaitQuorum(Duration.ofSeconds(3)));
    asked(1);
    pass(2999);
    assertEquals(1, db.statistics().inProgress());
    pass(1);
    assertEquals(Optional.empty(), Checks.result(late));
    late = Checks.beside(() -> db.quorumGet("k").awaitQuorum(Duration.ofSeconds(3)));
    asked(1).refuse(ErrorCode.NOT_PERMITTED, Outcome.NOT_APPLIED);
    failure(ErrorCode.NOT_PERMITTED, Outcome.NOT_APPLIED, late);
  }

  @Test
  void aBatchIsCutSoThatEveryNodeTakesItsFramesAndALongValueTravelsAlone() {
    connect(1);
    Map<String, String> entries = new TreeMap<>(Map.of("", "v", "long", "v".repeat(70_000)));
    for (int at = 0; at < 100; at++) entries.put("k" + at, "v".repeat(1000));
    CompletableFuture<List<KeyResult<Void>>> batch = async.setMany(entries);
    List<FakeNode.Asked> frames = List.of(asked(1), asked(1), asked(1));
    assertEquals(List.of(Wire.SET_MANY, Wire.SET, Wire.SET_MANY), frames.stream().map(FakeNode.Asked::opcode).toList());
    assertTrue(Wire.HEADER_BYTES + frames.get(0).body().length <= Wire.FRAME_BYTES_FLOOR);
    frames.get(1).confirm();
    untilStatistics("the long value is stored", statistics -> statistics.succeeded() == 1);
    pass(2000);
    List<KeyResult<?>> results = Checks.failure(ErrorCode.KEY_EMPTY, Outcome.UNKNOWN, batch).results();
    assertEquals(List.copyOf(entries.keySet()), results.stream().map(KeyResult::key).toList());
    refusal(ErrorCode.KEY_EMPTY, results.get(0)::value);
    results.subList(1, 101)
        .forEach(result -> Checks.is(ErrorCode.TIMEOUT, Outcome.UNKNOWN, result.error().orElseThrow()));
    assertEquals(Optional.empty(), results.get(101).error());
    assertEquals(List.of(), db.getMany(List.of()));
  }
}
