package memdb.client;

import static memdb.client.Checks.failure;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Pipelining, the order of writes to one key, and sessions. */
class OrderTest extends WithFakeNodes {
  @Test
  void repliesMayComeInAnyOrder() {
    connect(1);
    List<CompletableFuture<Optional<String>>> reads =
        IntStream.range(0, 100).mapToObj(at -> async.get("k" + at)).toList();
    List<FakeNode.Asked> asked = new ArrayList<>(reads.stream().map(read -> asked(1)).toList());
    Collections.reverse(asked);
    asked.forEach(one -> one.value(one.entry()));
    for (int at = 0; at < 100; at++) assertEquals(Optional.of("k" + at + "="), Checks.result(reads.get(at)));
  }

  @Test
  void writesKeepTheirOrderWhileTheyWaitForRoom() {
    connect(3, builder -> builder.maxInFlight(2));
    for (int at = 0; at < 20; at++) async.set("k" + at, "v");
    assertEquals(18, db.statistics().queued());
    for (int at = 0; at < 20; at++) {
      FakeNode.Asked write = asked(1);
      assertEquals("k" + at + "=v", write.entry());
      write.confirm();
    }
    assertNothingMoreIsSent();
  }

  @Test
  void ofTheWritesThatWaitForOneKeyOnlyTheLastIsSent() {
    connect(3);
    List<CompletableFuture<Void>> writes = IntStream.range(0, 20).mapToObj(at -> async.set("k", "" + at)).toList();
    asked(1).confirm();
    FakeNode.Asked last = asked(1);
    assertEquals(List.of("k=19", false), List.of(last.entry(), writes.get(1).isDone()));
    last.confirm();
    writes.forEach(Checks::result);
    assertNothingMoreIsSent();
  }

  @Test
  void aWriteIsSentItselfIfTheOneThatStoodForItIsRefused() {
    connect(3);
    async.set("k", "1");
    CompletableFuture<Void> small = async.set("k", "2");
    CompletableFuture<Void> large = async.set("k", "large");
    asked(1).confirm();
    asked(1).refuse(ErrorCode.VALUE_TOO_LARGE, Outcome.NOT_APPLIED);
    failure(ErrorCode.VALUE_TOO_LARGE, Outcome.NOT_APPLIED, large);
    FakeNode.Asked again = asked(1);
    assertEquals("k=2", again.entry());
    again.confirm();
    Checks.result(small);
  }

  @Test
  void aWriteWaitsBehindThoseThatANodeWhichIsGoingAwayStillOwes() {
    connect(2);
    CompletableFuture<Void> first = async.set("k", "1");
    FakeNode.Asked owed = asked(1);
    owed.goodbye();
    untilStatistics("the goodbye is read", statistics -> statistics.connections() == 1);
    CompletableFuture<Void> second = async.set("k", "2");
    assertEquals(1, db.statistics().queued());
    owed.confirm();
    Checks.result(first);
    asked(2).confirm();
    Checks.result(second);
  }

  @Test
  void aKeyOfAGetManyIsReadBeforeALaterWriteEvenIfTheReplyIsTooLong() {
    connect(1);
    CompletableFuture<List<KeyResult<String>>> read = async.getMany(List.of("k", "other"));
    CompletableFuture<Void> write = async.set("k", "new");
    asked(1).refuse(ErrorCode.BATCH_TOO_LARGE, Outcome.NOT_APPLIED);
    FakeNode.Asked alone = asked(1);
    assertEquals(List.of(Wire.GET, "k="), List.of(alone.opcode(), alone.entry()));
    asked(1).value("long");
    assertEquals(1, db.statistics().queued());
    alone.value("old");
    asked(1).confirm();
    Checks.result(write);
    assertEquals(List.of("old", "long"), Checks.result(read).stream().map(one -> one.value().orElseThrow()).toList());
    assertNothingMoreIsSent();
  }

  @Test
  void aNodeWithoutQuorumIsTriedLast() {
    connect(2);
    CompletableFuture<Void> first = async.set("k", "1");
    asked(1).refuse(ErrorCode.UNAVAILABLE, Outcome.NOT_APPLIED);
    passUntil("the write is sent again", () -> !cluster.requests.isEmpty());
    asked(2).confirm();
    Checks.result(first);
    async.set("k", "2");
    asked(2).confirm();
  }

  @Test
  void aReadFollowsTheUnfinishedWritesToItsKey() {
    connect(2);
    async.set("k", "1");
    FakeNode.Asked owed = asked(1);
    owed.goodbye();
    untilStatistics("the goodbye is read", statistics -> statistics.connections() == 1);
    CompletableFuture<Optional<String>> read = async.get("k");
    assertEquals(1, db.statistics().queued());
    owed.confirm();
    asked(2).value("1");
    assertEquals(Optional.of("1"), Checks.result(read));
  }

  @Test
  void whenAConnectionBreaksOnlyTheWritesThatWereNotSentGoElsewhere() {
    connect(2, builder -> builder.maxInFlight(1));
    CompletableFuture<Void> sent = async.set("k", "1");
    CompletableFuture<Void> queued = async.set("k", "2");
    asked(1).drop();
    failure(ErrorCode.CONNECTION_LOST, Outcome.UNKNOWN, sent);
    FakeNode.Asked moved = asked(2);
    assertEquals("k=2", moved.entry());
    moved.confirm();
    Checks.result(queued);
    assertNothingMoreIsSent();
  }

  @Test
  void aLateAnswerIsNotTakenForThatOfAnotherRequest() {
    connect(1);
    CompletableFuture<Optional<String>> givenUp = async.get("old");
    FakeNode.Asked late = asked(1);
    pass(2000);
    failure(ErrorCode.TIMEOUT, Outcome.NOT_APPLIED, givenUp);
    CompletableFuture<Optional<String>> read = async.get("new");
    FakeNode.Asked asked = asked(1);
    late.value("old");
    asked.value("new");
    assertEquals(Optional.of("new"), Checks.result(read));
  }

  @Test
  void requestsCarryAllThatTheClientHasSeen() {
    connect(1, builder -> builder.token(5000));
    CompletableFuture<?> first = async.get("k");
    FakeNode.Asked asked = asked(1);
    assertEquals(5000, asked.counter());
    cluster.counter = 1L << 40;
    asked.value("v");
    Checks.result(first);
    cluster.counter = 7;
    CompletableFuture<?> second = async.set("k", "w");
    asked = asked(1);
    assertEquals(1L << 40, asked.counter());
    asked.confirm();
    Checks.result(second);
    assertEquals(1L << 40, db.token());
  }

  @Test
  void anArrayMayBeChangedAsSoonAsTheCallHasReturned() {
    connect(1, builder -> builder.maxInFlight(1));
    byte[] bytes = {'1'};
    async.set(bytes, bytes);
    bytes[0] = '2';
    async.set(bytes, bytes);
    bytes[0] = '3';
    asked(1).confirm();
    assertEquals("2=2", asked(1).entry());
  }

  @Test
  void eachOfManyWritesInFlightGoesToTheFirstReplicaOfItsOwnKey() {
    cluster = new FakeCluster(1, 2);
    cluster.partitions = 2;
    Checks.result(open(MemDb.builder(FakeCluster.url(cluster.nodes))));
    untilStatistics("both nodes are connected", statistics -> statistics.connections() == 2);
    for (int at = 0; at < 1000; at++) async.set("k" + at, "");
    for (int at = 0; at < 1000; at++) {
      FakeNode.Asked write = Checks.next(cluster.requests, "a write comes");
      int hash = KeyHash.of(Arguments.bytes(write.entry().replace("=", "")), 0);
      assertEquals(KeyHash.partition(hash, 2) + 1, write.node().number, write.entry());
      write.confirm();
    }
  }
}
