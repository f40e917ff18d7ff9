package memdb.client;

import static memdb.client.Checks.failure;
import static memdb.client.Checks.result;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

/** Repeated writes and silent nodes. The cluster's Lamport counter is 1000. */
class RepeatTest extends WithFakeNodes {
  private static final long FIRST_BOUND = 1000 + Terms.WINDOW;
  private static final Terms FIRST = new Terms(FIRST_BOUND, 0, Terms.NONE, 0, 0);
  private static final Terms REPEAT = new Terms(FIRST_BOUND + Terms.WINDOW, FIRST_BOUND, 1000, 0, 0);

  private CompletableFuture<Void> call;

  private void connect(UnaryOperator<ClientBuilder> settings) {
    cluster = new FakeCluster(1, 3);
    result(open(settings.apply(MemDb.builder(FakeCluster.url(cluster.nodes)))));
    untilStatistics("all nodes are connected", statistics -> statistics.connections() == 3);
  }

  private void connect() {
    connect(builder -> builder);
  }

  /** The next request, which must be this write to this node. */
  private FakeNode.Asked write(int node, String entry, Terms terms) {
    FakeNode.Asked asked = asked(node);
    assertEquals(List.of(entry, terms), List.of(asked.entry(), asked.terms()));
    return asked;
  }

  /** Lets time pass in ticks of the watch for silence. A write that lasted over two would count as a sign of life. */
  private void tick(int ms) {
    for (int passed = 0; passed < ms; passed += 10) {
      Checks.until("the writes have ended",
          () -> engine.loop.get(() -> engine.links.stream().allMatch(link -> link.pushedBytes() == 0)));
      pass(10);
    }
  }

  @Test
  void aWriteWhoseConnectionBreaksIsRepeatedAboveItsBound() {
    connect();
    CompletableFuture<Void> write = async.set("k", "v");
    write(1, "k=v", FIRST).drop();
    write(2, "k=v", REPEAT).confirm();
    result(write);
    assertNothingMoreIsSent();
  }

  @Test
  void aWriteIsRepeatedBeforeALaterOneLeaves() {
    connect();
    CompletableFuture<Void> first = async.set("k", "1");
    CompletableFuture<Void> last = async.set("k", "2");
    asked(1).drop();
    FakeNode.Asked repeat = write(2, "k=1", REPEAT);
    assertEquals(1, db.statistics().queued());
    repeat.confirm();
    write(2, "k=2", FIRST).confirm();
    result(CompletableFuture.allOf(first, last));
    assertNothingMoreIsSent();
  }

  @Test
  void aWriteDoesNotEndWithALaterOneThatNeedsFewerReplicas() {
    connect();
    async.set("k", "1");
    async.set("k", "2");
    async.set("k", "3", Consistency.ONE);
    for (int value = 1; value <= 3; value++) write(1, "k=" + value, FIRST).confirm();
  }

  @Test
  void theRefusalOfARepeatHasAnUnknownOutcome() {
    connect();
    CompletableFuture<Void> write = async.set("k", "v");
    asked(1).drop();
    asked(2).refuseAtLastingLimit();
    Checks.says("An earlier attempt may have been applied", failure(ErrorCode.MEMORY_FULL, Outcome.UNKNOWN, write));
  }

  @Test
  void aWriteWhoseBoundTheClocksHavePassedGetsAWiderOneAtTheSameNode() {
    connect();
    CompletableFuture<Void> write = async.set("k", "v");
    cluster.counter = 5_000_000;
    asked(1).refuse(ErrorCode.CLOCK_AHEAD, Outcome.NOT_APPLIED);
    write(1, "k=v", new Terms(5_000_000 + 2 * Terms.WINDOW, 0, Terms.NONE, 0, 0)).confirm();
    result(write);
  }

  @Test
  void theKeysOfABatchAreRepeatedAndALaterWriteWaitsForThem() {
    connect();
    CompletableFuture<List<KeyResult<Void>>> batch = async.setMany(Map.of("k", "1"));
    CompletableFuture<Void> later = async.set("k", "2");
    FakeNode.Asked frame = asked(1);
    assertEquals(List.of(Wire.SET_MANY, FIRST, 1), List.of(frame.opcode(), frame.terms(), db.statistics().queued()));
    frame.drop();
    write(2, "k=1", REPEAT).confirm();
    assertEquals(Optional.empty(), result(batch).get(0).error());
    Checks.next(cluster.requests, "the later write comes").confirm();
    result(later);
  }

  @Test
  void withoutRepeatsAWriteHasNoBoundAndFailsWithItsConnection() {
    connect(builder -> builder.repeatWrites(false));
    CompletableFuture<Void> write = async.set("k", "v");
    write(1, "k=v", Terms.EMPTY).drop();
    failure(ErrorCode.CONNECTION_LOST, Outcome.UNKNOWN, write);
    assertNothingMoreIsSent();
  }

  @Test
  void aSilentNodeIsLeftWithinATenthOfASecondAndItsLateAnswerWaitsForTheRepeat() {
    connect();
    node(1).isMute = true;
    CompletableFuture<Void> write = async.set("k", "v");
    CompletableFuture<Boolean> cas = async.cas("c", null, "v");
    CompletableFuture<Void> add = async.counter("n").addPlain(1);
    FakeNode.Asked late = asked(1);
    asked(1);
    FakeNode.Asked stranded = asked(1);
    tick(50);
    assertEquals(0, db.statistics().retries());
    tick(20);
    assertEquals(Wire.OPTION_REPEATED, asked(2).body()[1] & Wire.OPTION_REPEATED);
    FakeNode.Asked repeat = write(2, "k=v", REPEAT);
    // Later calls pass the add, which cannot be repeated.
    CompletableFuture<Void> nextAdd = async.counter("n").addPlain(1);
    asked(2).confirm();
    result(nextAdd);
    late.confirm();
    stranded.confirm();
    result(add);
    assertFalse(write.isDone() || cas.isDone());
    repeat.confirm();
    result(write);
  }

  /** Makes a set whose repeat finds the key changed, and returns its first attempt. */
  private FakeNode.Asked refuseRepeatOf(Runnable set) {
    connect();
    node(1).isMute = true;
    set.run();
    FakeNode.Asked first = asked(1);
    tick(70);
    write(2, "k=v", REPEAT).refuse(ErrorCode.OPERATION_FORGOTTEN, Outcome.NOT_APPLIED);
    untilStatistics("the write waits", statistics -> statistics.queued() == 1);
    return first;
  }

  @Test
  void theFirstAttemptDecidesAWriteWhoseRepeatHasFoundItsKeyChanged() {
    refuseRepeatOf(() -> call = async.set("k", "v")).confirm();
    result(call);
    assertEquals(List.of(), List.copyOf(cluster.requests));
  }

  @Test
  void suchAWriteBeginsAnewIfItsFirstAttemptHadNoEffect() {
    refuseRepeatOf(() -> call = async.set("k", "v")).refuse(ErrorCode.CLOCK_AHEAD, Outcome.NOT_APPLIED);
    FakeNode.Asked anew = asked(2);
    assertEquals(Terms.NONE, anew.terms().since());
    anew.confirm();
    result(call);
  }

  @Test
  void suchAWriteEndsAsUnknownIfItsFirstNodeIsLost() {
    refuseRepeatOf(() -> call = async.set("k", "v")).drop();
    failure(ErrorCode.OPERATION_FORGOTTEN, Outcome.UNKNOWN, call);
  }

  @Test
  void aDrainingConnectionEndsOnceNoWriteNeedsItsLateAnswer() {
    connect();
    node(1).isMute = true;
    CompletableFuture<Void> write = async.set("k", "v");
    FakeNode.Asked first = asked(1);
    Link link = engine.loop.get(() -> engine.dispatcher.routes.nodes.get(0).up);
    tick(70);
    FakeNode.Asked repeat = write(2, "k=v", REPEAT);
    first.goodbye();
    untilStatistics("the goodbye is read", statistics -> statistics.connections() == 2);
    repeat.confirm();
    result(write);
    passUntil("the connection ends", () -> engine.loop.get(() -> !engine.links.contains(link)));
  }

  @Test
  void aWriteIsNotSentAgainOnceItsTimeHasPassedByTheWallClock() {
    connect();
    CompletableFuture<Void> write = async.set("k", "v");
    FakeNode.Asked first = asked(1);
    engine.loop.wallClock = () -> System.currentTimeMillis() + 40_000;
    first.drop();
    failure(ErrorCode.CONNECTION_LOST, Outcome.UNKNOWN, write);
    assertNothingMoreIsSent();
  }

  @Test
  void aWriteToAKeyThatAReplyHasShownToBeSerialHasAnId() {
    connect();
    CompletableFuture<Void> first = async.set("k", "1");
    asked(1).reply(Wire.FLAG_SERIAL, new byte[Wire.STAMP_BYTES]);
    result(first);
    CompletableFuture<Void> next = async.set("k", "2");
    asked(1).drop();
    FakeNode.Asked repeat = asked(2);
    assertEquals(Consistency.SERIAL.level, repeat.body()[0]);
    assertTrue((repeat.body()[1] & Wire.OPTION_REPEATED) != 0 && repeat.entry().endsWith("2"));
    repeat.confirm();
    result(next);
  }

  @Test
  void aFailedCasReturnsFalseAlthoughTheKeyHasCancelledItsRetry() {
    connect();
    node(1).isMute = true;
    CompletableFuture<Boolean> cas = async.cas("k", "old", "new");
    FakeNode.Asked first = asked(1);
    tick(70);
    asked(2).refuse(ErrorCode.ABORTED, Outcome.NOT_APPLIED);
    first.reply(0, new byte[Wire.STAMP_BYTES + 4]);
    assertFalse(result(cas));
  }

  @Test
  void aReadThatFindsAnOlderVersionThanTheReadBeforeItIsSentAgain() {
    connect();
    CompletableFuture<Optional<String>> first = async.get("k", Consistency.ONE);
    CompletableFuture<Optional<String>> second = async.get("k", Consistency.ONE);
    FakeNode.Asked slow = asked(1);
    asked(1).value("old");
    untilStatistics("the second answer waits", statistics -> statistics.queued() == 1);
    slow.reply(0, new BodyWriter(Wire.STAMP_BYTES + 1).u64(2).u32(1).u8('n').finish());
    asked(1).value("n");
    assertEquals(List.of(Optional.of("n"), Optional.of("n")), List.of(result(first), result(second)));
  }

  @Test
  void anAddDoesNotPassTheDeletionOfItsCounterAtASilentNode() {
    connect();
    node(1).isMute = true;
    async.counter("n").delete();
    async.counter("n").add(5);
    asked(1).reply(0, new byte[] {2});
    FakeNode.Asked deletion = asked(1);
    tick(1000);
    assertEquals(List.of(), List.copyOf(cluster.requests));
    deletion.confirm();
    assertEquals(Wire.COUNTER_ADD, Checks.next(cluster.requests, "the add comes").opcode());
  }

  @Test
  void aStrandedAddHoldsUpNeitherTheRepeatOfTheAddBeforeItNorALaterRead() {
    connect();
    node(1).isMute = true;
    CompletableFuture<Long> first = async.counter("n").add(1);
    async.counter("n").addPlain(2);
    asked(1);
    asked(1);
    tick(100);
    FakeNode.Asked repeat = asked(2);
    async.counter("n").get();
    untilStatistics("the read waits", statistics -> statistics.queued() == 1);
    repeat.reply(0, new BodyWriter(Wire.STAMP_BYTES + 8).u64(2).u32(1).u64(1).finish());
    result(first);
    assertEquals(Wire.COUNTER_GET, asked(2).opcode());
  }

  @Test
  void theDeletionOfACounterWithoutPlainAddsIsRepeatedBeforeALaterAdd() {
    connect();
    CompletableFuture<Void> deletion = async.counter("n").delete();
    async.counter("n").add(5);
    asked(1).reply(0, new byte[] {1});
    asked(1).drop();
    FakeNode.Asked repeat = asked(2);
    assertEquals(Wire.COUNTER_DELETE, repeat.opcode());
    repeat.confirm();
    result(deletion);
    assertEquals(Wire.COUNTER_ADD, Checks.next(cluster.requests, "the add comes").opcode());
  }

  @Test
  void aNodeThatIsConnectedAgainGetsNoCallAtFirst() {
    connect();
    CompletableFuture<Void> write = async.set("k", "v");
    asked(1).drop();
    asked(2).confirm();
    result(write);
    tick(200);
    untilStatistics("the node is connected again", statistics -> statistics.connections() == 3);
    async.set("k", "w");
    asked(2);
  }

  @Test
  void silentAfterLengthensTheWait() {
    connect(builder -> builder.silentAfter(Duration.ofMillis(300)));
    node(1).isMute = true;
    async.set("k", "v");
    asked(1);
    tick(250);
    assertEquals(0, db.statistics().retries());
    tick(100);
    write(2, "k=v", REPEAT);
  }

  @Test
  void aSlowNodeThatAnswersItsProbesIsNotLeft() {
    connect();
    node(1).holdsPings = true;
    CompletableFuture<Void> write = async.set("k", "v");
    FakeNode.Asked slow = asked(1);
    for (int probes = 0; probes < 10; probes++) {
      tick(20);
      FakeNode.Asked probe = asked(1);
      assertEquals(List.of(Wire.PING, Wire.PROBE_BYTE), List.of(probe.opcode(), probe.body()[0]));
      long chunks = chunksOfFirstNode();
      probe.reply(0, probe.body());
      Checks.until("the answer is read", () -> chunksOfFirstNode() > chunks);
    }
    slow.confirm();
    result(write);
    assertEquals(0, db.statistics().retries());
  }

  private long chunksOfFirstNode() {
    return engine.loop.get(() -> engine.dispatcher.routes.nodes.get(0).up.chunks);
  }

  @Test
  void aNodeThatRefusesItsProbeIsLeft() {
    connect();
    node(1).holdsPings = true;
    CompletableFuture<Optional<String>> read = async.get("k", Consistency.ONE);
    asked(1);
    tick(20);
    asked(1).refuse(ErrorCode.UNAVAILABLE, Outcome.NOT_APPLIED);
    asked(2).value("v");
    assertEquals(Optional.of("v"), result(read));
  }

  @Test
  void noNodeIsLeftForAnotherThatIsSilentToo() {
    connect();
    cluster.nodes.forEach(node -> node.isMute = true);
    async.set("k", "v");
    tick(400);
    assertEquals(2, db.statistics().retries());
  }

  @Test
  void aWriteStaysOnceTheNetworkHasTurnedOutSlowAndLaterOnesGetMoreTime() {
    connect();
    cluster.nodes.forEach(node -> node.isMute = true);
    CompletableFuture<Void> write = async.set("k", "v");
    tick(300);
    // The three nodes read on threads of their own.
    Checks.until("all have the write", () -> cluster.requests.size() == 3);
    List<FakeNode.Asked> attempts =
        cluster.requests.stream().sorted(Comparator.comparing(one -> one.node().number)).toList();
    long chunks = chunksOfFirstNode();
    attempts.get(0).confirm();
    Checks.until("the late answer is read", () -> chunksOfFirstNode() > chunks);
    tick(120);
    attempts.get(2).confirm();
    result(write);
    async.set("k", "w");
    tick(300);
    assertEquals(2, db.statistics().retries());
  }

  @Test
  void aRepeatedSerialWriteNamesTheIdsAroundIt() {
    connect();
    CompletableFuture<?> first = async.set("k", "1", Consistency.SERIAL);
    CompletableFuture<?> last = async.set("k", "2", Consistency.SERIAL);
    FakeNode.Asked ahead = asked(1);
    long sequence = ahead.counter();
    assertEquals(Terms.EMPTY, ahead.terms());
    FakeNode.Asked behind = asked(1);
    assertEquals(behind.counter(), behind.terms().followedUpTo());
    behind.drop();
    FakeNode.Asked repeat = asked(2);
    assertEquals(behind.counter(), repeat.terms().followedUpTo());
    repeat.refuse(ErrorCode.ABORTED, Outcome.NOT_APPLIED);
    failure(ErrorCode.ABORTED, Outcome.NOT_APPLIED, first);
    FakeNode.Asked second = asked(2);
    assertEquals(sequence, second.terms().follows());
    second.confirm();
    result(last);
  }

  @Test
  void aSerialWriteStaysAtANodeThatHasLostItsReplica() {
    connect();
    CompletableFuture<?> write = async.set("k", "1", Consistency.SERIAL);
    asked(1).refuse(ErrorCode.CONNECTION_LOST, Outcome.UNKNOWN);
    asked(1).confirm();
    result(write);
  }

  @Test
  void aWriteThatHasWaitedLongLeavesTheCallsBeforeItFreeToBeRepeated() {
    connect(builder -> builder.timeout(Duration.ofSeconds(1)).silentAfter(Duration.ofSeconds(1)));
    async.get("k", Consistency.ONE, Option.timeout(Duration.ofSeconds(5)));
    CompletableFuture<Void> first = async.set("k", "1");
    CompletableFuture<Optional<String>> read = async.get("k");
    CompletableFuture<Void> last = async.set("k", "2");
    FakeNode.Asked slow = asked(1);
    pass(260);
    slow.value("old");
    FakeNode.Asked lost = asked(1);
    asked(1);
    assertEquals(1, db.statistics().queued());
    lost.drop();
    asked(2).confirm();
    result(first);
    asked(2).value("1");
    assertEquals(Optional.of("1"), result(read));
    asked(2).confirm();
    result(last);
    assertNothingMoreIsSent();
  }

  @Test
  void aSerialWriteWaitsForARefusedPlainOne() {
    connect();
    CompletableFuture<Void> set = async.set("k", "v");
    CompletableFuture<Void> delete = async.delete("k", Consistency.SERIAL);
    asked(1).refuse(ErrorCode.STORAGE_FULL, Outcome.NOT_APPLIED);
    passUntil("the set is sent again", () -> !cluster.requests.isEmpty());
    FakeNode.Asked again = asked(2);
    assertEquals("k=v", again.entry());
    again.confirm();
    FakeNode.Asked serial = asked(1);
    assertEquals(Wire.DELETE, serial.opcode());
    serial.confirm();
    result(CompletableFuture.allOf(set, delete));
  }

  @Test
  void aSerialWriteWithAFreshIdDoesNotPassALaterOne() {
    connect();
    CompletableFuture<?> first = async.set("k", "1", Consistency.SERIAL);
    CompletableFuture<?> last = async.set("k", "2", Consistency.SERIAL);
    asked(1).refuse(ErrorCode.OPERATION_FORGOTTEN, Outcome.NOT_APPLIED);
    untilStatistics("the first write waits", statistics -> statistics.queued() == 1);
    asked(1).confirm();
    result(last);
    failure(ErrorCode.OPERATION_FORGOTTEN, Outcome.NOT_APPLIED, first);
    assertNothingMoreIsSent();
  }

  @Test
  void aReadThatIsAnsweredBeforeAnEarlierWriteIsSentAgain() {
    connect();
    async.set("k", "new");
    CompletableFuture<Optional<String>> read = async.get("k");
    FakeNode.Asked write = asked(1);
    asked(1).value("old");
    untilStatistics("the read waits", statistics -> statistics.queued() == 1);
    write.confirm();
    Checks.next(cluster.requests, "the read comes again").value("new");
    assertEquals(Optional.of("new"), result(read));
  }

  @Test
  void eachKeyOfASerialSetManyHasAnIdAndOutlastsItsNode() {
    connect();
    CompletableFuture<List<KeyResult<Void>>> batch = async.setMany(Map.of("k", "1"), Consistency.SERIAL);
    asked(1).drop();
    FakeNode.Asked repeat = asked(2);
    assertTrue(repeat.opcode() == Wire.SET && (repeat.body()[1] & Wire.OPTION_REPEATED) != 0);
    repeat.confirm();
    assertEquals(Optional.empty(), result(batch).get(0).error());
  }

  @Test
  void theConsistencyOfACountersHandleIsTheDefaultOfItsCalls() {
    connect();
    AsyncCounter counter = async.counter("n", Consistency.ALL);
    counter.addPlain(1);
    FakeNode.Asked add = asked(1);
    add.confirm();
    counter.get();
    assertEquals(List.of(3, 3), List.of((int) add.body()[0], (int) asked(1).body()[0]));
    async.counter("other", Consistency.ALL).add(1);
    assertTrue((asked(1).body()[1] & CounterTerms.OPTION_ALL) != 0);
    failure(ErrorCode.BAD_REQUEST, Outcome.NOT_APPLIED, async.counter("n", Consistency.SERIAL).addPlain(1));
  }
}
