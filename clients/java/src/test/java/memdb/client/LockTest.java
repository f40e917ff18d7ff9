package memdb.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The timing of locks, on a frozen clock. ClusterTest runs them on real nodes. */
class LockTest extends WithFakeNodes {
  private static final Option LEASE = Option.lease(Duration.ofMillis(300));
  private static final String OTHER = "{\"holder\":\"other\",\"nonce\":\"n\",\"value\":\"\\\"}\",\"leaseMs\":100";

  @Test
  void aLeaseCountsFromBeforeItsRenewalWasSent() {
    connect(1);
    FencedLock lock = take();
    CompletableFuture<MemDbException> lost = new CompletableFuture<>();
    lock.onLoss(lost::complete);
    pass(100);
    FakeNode.Asked renewal = edit("renew");
    pass(50);
    grant(renewal);
    pass(249);
    assertTrue(lock.isHeld());
    FakeNode.Asked late = edit("renew");
    pass(1);
    Checks.is(ErrorCode.TIMEOUT, Outcome.NOT_APPLIED, Checks.result(lost));
    grant(late);
    assertFalse(lock.isHeld());
  }

  @Test
  void aLeaseRunsOutWhileTheMachineIsSuspended() {
    connect(1);
    FencedLock lock = take();
    suspendedMs.addAndGet(290);
    assertTrue(lock.isHeld());
    suspendedMs.addAndGet(20);
    assertFalse(lock.isHeld());
  }

  @Test
  void aRenewalPassesTheQueueAndOutlivesALastingLimit() {
    connect(1, builder -> builder.maxInFlight(1));
    FencedLock lock = take();
    async.set("sent", "v");
    async.set("queued", "v");
    pass(100);
    edit("renew").refuseAtLastingLimit();
    untilStatistics("the refusal is read", statistics -> statistics.notApplied() == 1);
    pass(10);
    grant(edit("renew"));
    pass(250);
    assertTrue(lock.isHeld());
  }

  @Test
  void aWaiterIsReportedAndEvictsASilentHolderOnlyAfterTheMargin() {
    connect(1);
    CompletableFuture<FencedLock> waiting = async.lock("k", LEASE);
    FakeNode.Asked join = edit("join");
    answer(join, OTHER + ",\"waiters\":[" + ticketOf(join) + "]}");
    next(Wire.WATCH);
    long operations = db.statistics().operations();
    pass(119);
    assertEquals(operations, db.statistics().operations());
    assertTrue(ticketOf(join).contains("\"holder\":\"" + Arguments.text(next(Wire.LOCK_WAITERS).body()) + "\""));
    pass(1);
    FakeNode.Asked evict = edit("evict");
    pass(30);
    answer(evict, ticketOf(join));
    FakeNode.Asked renewal = edit("renew");
    assertFalse(waiting.isDone());
    grant(renewal);
    assertTrue(Checks.result(waiting).isHeld());
  }

  @Test
  void aTryFailsWhenNoNodeAnswersWhileAWaitGoesOn() {
    connect(1);
    cluster.stop();
    CompletableFuture<FencedLock> waiting = async.lock("k");
    CompletableFuture<Optional<FencedLock>> trying = async.tryLock("k");
    Checks.until("the try fails", () -> {
      pass(100);
      return trying.isCompletedExceptionally();
    });
    assertFalse(waiting.isDone());
  }

  @Test
  void aWaitThatEndsWhileItsTicketMayBeInTheLineHasAnUnknownOutcome() {
    connect(1);
    CompletableFuture<FencedLock> waiting = async.lock("k", Option.timeout(Duration.ofMillis(50)));
    edit("join");
    pass(50);
    Checks.until("the wait ends", waiting::isDone);
    assertEquals(Outcome.UNKNOWN, ((MemDbException) waiting.handle((lock, error) -> error).join()).outcome());
  }

  @Test
  void aLateClaimBelongsToThePeriodInWhichItFalls() {
    connect(1);
    long hourMs = 3_600_000;
    CompletableFuture<Boolean> claiming = async.claimPeriod("job", Duration.ofDays(1));
    FakeNode.Asked take = edit("take");
    long lastMs = Long.parseLong(ticketOf(take).replaceFirst(".*\"value\":\"(\\d+)\".*", "$1")) - 31 * hourMs;
    answer(take, "{\"holder\":\"other\",\"nonce\":\"n\",\"leaseMs\":1,\"at\":" + lastMs + ",\"value\":\"" + lastMs + "\"}");
    assertTrue(ticketOf(edit("take")).contains("\"value\":\"" + (lastMs + 24 * hourMs) + "\""));
    assertFalse(claiming.isDone());
  }

  @Test
  void joinsOfManyLocksTakeTurnsWhileAReleasePassesThem() {
    connect(1);
    FencedLock held = take();
    for (int lock = 0; lock < 100; lock++) async.lock("burst:" + lock);
    List<FakeNode.Asked> joins = Stream.generate(() -> edit("join")).limit(64).toList();
    held.closeAsync();
    edit("leave");
    grant(joins.get(0));
    edit("join");
    edit("join");
  }

  @Test
  void aNinthWaiterIsHeldBackAndThenInsertedBehindTheEighth() {
    connect(1);
    take().closeAsync();
    FakeNode.Asked leave = edit("leave");
    List<CompletableFuture<FencedLock>> calls = Stream.generate(() -> async.lock("k")).limit(10).toList();
    pass(20);
    grant(leave);
    FakeNode.Asked joins = next(Wire.CHANGE);
    List<String> tickets = Arguments.text(joins.body()).lines().map(edit -> edit.substring(edit.indexOf("{\"at"))).toList();
    assertEquals(8, tickets.size());
    answer(joins, tickets.get(0).replace("}", ",\"waiters\":[" + String.join(",", tickets.subList(1, 8)) + "]}"));
    Checks.result(calls.get(0));
    String eighth = tickets.get(7).replaceFirst(".*\"holder\":(\"\\w+\").*", "$1");
    assertTrue(ticketOf(edit("insert")).endsWith(",\"waitedMs\":20,\"behind\":" + eighth + "}"));
  }

  private FencedLock take() {
    CompletableFuture<FencedLock> waiting = async.lock("k", LEASE);
    grant(edit("join"));
    return Checks.result(waiting);
  }

  private FakeNode.Asked next(int opcode) {
    FakeNode.Asked asked = asked(1);
    return asked.opcode() == opcode ? asked : next(opcode);
  }

  private FakeNode.Asked edit(String verb) {
    FakeNode.Asked asked = next(Wire.CHANGE);
    int digit = LockRequests.Verb.valueOf(verb.toUpperCase(Locale.ROOT)).ordinal();
    assertTrue(Arguments.text(asked.body()).endsWith(digit + ticketOf(asked)), verb);
    return asked;
  }

  private static String ticketOf(FakeNode.Asked edit) {
    return Arguments.text(edit.body()).replaceFirst("(?s).*\\d(\\{\".*})", "$1");
  }

  private void grant(FakeNode.Asked edit) {
    answer(edit, ticketOf(edit));
  }

  private void answer(FakeNode.Asked edit, String line) {
    long before = db.statistics().succeeded();
    byte[] reply = Arguments.bytes(line);
    BodyWriter stamp = new BodyWriter(24 + reply.length).u64(7).u32(1);
    edit.reply(0, stamp.u8(1).u8(1).zeros(10).bytes(reply).finish());
    untilStatistics("the answer is read", statistics -> statistics.succeeded() > before);
  }
}
