package memdb.client;

import static memdb.client.Checks.failure;
import static memdb.client.Checks.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Scans and watches over connections. */
class CursorTest extends WithFakeNodes {
  @Test
  void aHeldRequestIsNoSilenceAndTakesNoRoom() {
    connect(2, builder -> builder.maxInFlight(1));
    CompletableFuture<Optional<WatchEvent>> event = unplacedWatch().nextAsync();
    FakeNode.Asked held = asked(1);
    for (int step = 0; step < 40; step++) {
      pass(250);
      // A connection allows one request in flight, and its ping occupies that slot until it is answered.
      Checks.until("pings are answered", () -> engine.loop.get(() -> engine.links.stream().allMatch(Link::takesPing)));
    }
    CompletableFuture<Void> write = async.set("k", "v");
    asked(1).confirm();
    Checks.result(write);
    answer(held, 7);
    assertEquals(WatchEvent.Kind.SYNCED, Checks.result(event).orElseThrow().kind());
    assertEquals(0, db.statistics().retries());
    assertNothingMoreIsSent();
  }

  @Test
  void aWatchLeavesANodeThatAnswersNoPing() {
    connect(2);
    node(1).isMute = true;
    unplacedWatch().nextAsync();
    asked(1);
    pass(1000);
    long heard = chunksOfNodeTwo();
    pass(1000);
    Checks.until("node 2 answers its ping", () -> chunksOfNodeTwo() > heard);
    pass(500);
    pass(500);
    assertEquals(Wire.WATCH, asked(2).opcode());
  }

  @Test
  void aQuietWatchAsksAgainWithTheNewTokenAndShowsIt() {
    connect(1);
    Watch watch = db.watch("", Option.from("AQ"));
    CompletableFuture<Optional<WatchEvent>> event = watch.nextAsync();
    answer(asked(1), 2);
    assertEquals(2, asked(1).body()[12]);
    assertEquals("Ag", watch.token());
    Checks.says("Another call waits", refusal(ErrorCode.BAD_REQUEST, watch::next));
    watch.close();
    assertEquals(Optional.empty(), Checks.result(event));
    assertEquals(Optional.empty(), watch.next());
    assertNothingMoreIsSent();
  }

  @Test
  void aWatchGoesOnAfterACancelAndEndsWithItsClient() {
    connect(1);
    Watch watch = unplacedWatch();
    assertTrue(watch.nextAsync().cancel(true));
    answer(asked(1), 1);
    CompletableFuture<Optional<WatchEvent>> event = watch.nextAsync();
    answer(asked(1), 2);
    assertEquals("Ag", Checks.result(event).orElseThrow().token());
    event = watch.nextAsync();
    asked(1);
    assertNothingMoreIsSent();
    assertEquals(Optional.empty(), Checks.result(event));
    assertEquals(Optional.empty(), watch.next());
  }

  @Test
  void aWatchFromNowHasItsPlaceWhenItIsMadeOrBeginsWithAGap() {
    connect(1);
    CompletableFuture<Watch> making = Checks.beside(() -> db.watch("", Option.fromNow()));
    FakeNode.Asked first = asked(1);
    assertFalse(making.isDone());
    answer(first, 7);
    assertEquals(WatchEvent.Kind.SYNCED, Checks.result(making).next().orElseThrow().kind());
    CompletableFuture<Watch> unanswered = Checks.beside(() -> db.watch("", Option.fromNow()));
    asked(1);
    pass(engine.settings.timeoutMs());
    assertEquals("start", Checks.result(unanswered).token());
  }

  private Watch unplacedWatch() {
    return new Watch(engine, false, new byte[0], new Option[] {Option.fromNow()});
  }

  @Test
  void aWatchWithATimeLimitFailsWhenNoNodeAnswers() {
    connect(1);
    CompletableFuture<?> event = db.watch("", Option.timeout(Duration.ofMillis(400))).nextAsync();
    assertEquals(200, new BodyReader(asked(1).body(), 8, 12).u32());
    pass(400);
    failure(ErrorCode.TIMEOUT, Outcome.NOT_APPLIED, event);
  }

  @Test
  void watchesAreBounded() {
    connect(1);
    Watch begun = unplacedWatch();
    CompletableFuture<Optional<WatchEvent>> synced = begun.nextAsync();
    answer(asked(1), 7);
    Checks.result(synced);
    for (int count = 0; count < Watch.WAITING_MAX; count++) db.watch("").nextAsync();
    begun.nextAsync();
    assertEquals(Watch.WAITING_MAX + 1, engine.loop.get(engine.watches::size));
    assertFalse(refusal(ErrorCode.QUEUE_FULL, db.watch("")::next).isRetryable());
    assertEquals(0, db.statistics().queued());
  }

  @Test
  void aScanGoesOnWhereItStoodAndOnlyForwards() {
    connect(1);
    Cursor<String> keys = db.keys("");
    CompletableFuture<Optional<String>> key = keys.nextAsync();
    emptyPage(asked(1), 1L << 31);
    asked(1).refuse(ErrorCode.NOT_PERMITTED, Outcome.NOT_APPLIED);
    failure(ErrorCode.NOT_PERMITTED, Outcome.NOT_APPLIED, key);
    key = keys.nextAsync();
    FakeNode.Asked again = asked(1);
    assertEquals(1L << 31, new BodyReader(again.body(), 4, 8).u32());
    emptyPage(again, 5);
    Checks.says("not behind", failure(ErrorCode.BAD_REQUEST, Outcome.NOT_APPLIED, key));
  }

  @Test
  void deleteRangeListsInNoOrderWhereNoIndexFitsAndSaysThatItHasHadAnEffect() {
    connect(1);
    CompletableFuture<Long> count = async.deleteRange(Range.all().start("b").end("d"));
    asked(1).refuseAtLastingLimit();
    BodyWriter page = new BodyWriter(28).u8(1).zeros(11).u32(4);
    for (char key : "dbac".toCharArray()) page.u16(1).u8(key);
    asked(1).reply(0, page.finish());
    BodyWriter secondIsRefused = new BodyWriter(32).u32(2).zeros(16).u32(2).u16(ErrorCode.OVERLOADED.number).u8(0).u8(1);
    deletion('b', 'c').reply(0, secondIsRefused.zeros(4).finish());
    untilStatistics("one key is deleted", statistics -> statistics.succeeded() == 2);
    assertTrue(count.cancel(true));
    Throwable cancelled = Checks.result(count.handle((value, error) -> error));
    Checks.says("At least 1 of", Checks.is(ErrorCode.ABORTED, Outcome.UNKNOWN, cancelled.getCause()));
    assertNothingMoreIsSent();
  }

  @Test
  void deleteRangeInNoOrderSparesOtherDatabasesAndLocks() {
    connect(1);
    CompletableFuture<Long> count = async.deleteRange(Range.all().start("y"));
    asked(1).refuseAtLastingLimit();
    BodyWriter page = new BodyWriter(35).u8(1).zeros(11).u32(4);
    page.u16(5).bytes(new byte[] {-1, 'd', 'b', 1, 'k'}).u16(4).bytes(new byte[] {-1, 'd', 'b', -1});
    asked(1).reply(0, page.u16(1).u8('y').u16(1).u8('z').finish());
    BodyWriter firstIsLock = new BodyWriter(36).u32(2).u32(1).zeros(28);
    deletion('y', 'z').reply(0, firstIsLock.finish());
    FakeNode.Asked drop = asked(1);
    assertEquals(Wire.SPACE_EXECUTE, drop.opcode());
    drop.refuse(ErrorCode.WRONG_TYPE, Outcome.NOT_APPLIED);
    assertEquals(1, Checks.result(count));
    assertNothingMoreIsSent();
  }

  /** The next request, which must delete these two keys. */
  private FakeNode.Asked deletion(char first, char second) {
    FakeNode.Asked asked = asked(1);
    assertEquals(Wire.DELETE_MANY + "\2\0\2\0\1\0" + first + "\1\0" + second, asked.opcode() + Arguments.text(asked.body()));
    return asked;
  }

  private long chunksOfNodeTwo() {
    return engine.loop.get(() -> engine.dispatcher.routes.pick(0, 1).chunks);
  }

  /** A reply without versions, whose token is one byte. */
  private static void answer(FakeNode.Asked held, int token) {
    held.reply(0, new BodyWriter(13).zeros(2).u16(1).u64(1).u8(token).finish());
  }

  private static void emptyPage(FakeNode.Asked scan, long nextPosition) {
    scan.reply(0, new BodyWriter(16).zeros(8).u32(nextPosition).zeros(4).finish());
  }
}
