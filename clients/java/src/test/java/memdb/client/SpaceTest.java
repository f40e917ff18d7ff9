package memdb.client;

import static memdb.client.Checks.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Spaces and transactions on the real nodes that test/system/java/spaces.ts starts. It also leaves data for these tests. */
class SpaceTest {
  static final String URL = System.getProperty("cluster.url");
  private static final Duration HOUR = Duration.ofHours(1);

  private static MemDb db;

  @BeforeAll
  static void connect() {
    assumeTrue(URL != null, "test/system/java/java.long.test.ts starts the cluster of these tests");
    db = MemDb.builder(URL).keyPrefix("java:").connectTimeout(Checks.PATIENCE).connect();
  }

  @AfterAll
  static void close() {
    if (db != null) db.close();
  }

  @Test
  void aSpaceHasTheCallsOnKeysAndCollections() {
    Space space = db.space("keys");
    space.set("a", "1", Option.ttl(HOUR));
    assertTrue(space.contains("a") && !db.contains("a") && space.getVersion("a").expiresAt().isPresent());
    assertTrue(!space.cas("a", null, "2") && space.cas("a", "1", "2") && space.cas("none", null, null)
        && !space.cas("a", null, null));
    CasResult failed = space.compareAndSet("a", "1", null);
    assertEquals(List.of(Optional.of("2"), space.getVersion("a").stamp()), List.of(failed.actual(), failed.stamp()));
    assertEquals(7, space.change("a", Change.add(5).expireAfter(HOUR)).sum().orElseThrow());
    assertTrue(space.cas("a", "7", null) && space.get("a").isEmpty());
    space.list("list").pushLastMany(List.of("x", "y"));
    space.hash("hash").set("f", "v");
    assertEquals(List.of("x", "y"), space.list("list").scan().stream().toList());
    assertEquals(List.of(Map.entry("f", "v")), space.hash("hash").scan().stream().toList());
    refusal(ErrorCode.WRONG_TYPE, () -> space.get("list"));
    refusal(ErrorCode.NOT_SUPPORTED, () -> space.get("a", Consistency.ALL));
    MemDbException partly = refusal(ErrorCode.KEY_EMPTY, () -> space.getMany(List.of("", "list", "none")));
    assertEquals(List.of(true, true, false), partly.results().stream().map(one -> one.error().isPresent()).toList());
    space.deleteMany(List.of("list", "none"));
    assertEquals(List.of("hash"), space.keys("").stream().toList());
  }

  @Test
  void spacesAreListedExpireAndAreDropped() {
    Space space = db.space("listed:b");
    assertFalse(space.expire(HOUR));
    db.set("listed:a", "no space");
    Stream.of("listed:b", "listed:c").forEach(name -> db.space(name).set("k", "v"));
    refusal(ErrorCode.WRONG_TYPE, () -> db.space("listed:a").get("k"));
    RangeCursor first = db.spaces(Range.prefix("listed:").limit(1));
    assertEquals(List.of("listed:b"), keysOf(first));
    assertEquals(List.of("listed:c"), keysOf(db.spaces(Range.prefix("listed:").after(first.cursor().orElseThrow()))));
    Instant deadline = Instant.ofEpochMilli(System.currentTimeMillis()).plus(HOUR);
    assertTrue(space.expireAt(deadline));
    assertEquals(List.of(Optional.of(deadline), 1L), List.of(space.expiresAt(), space.size().keys()));
    assertTrue(space.persist() && space.expiresAt().isEmpty() && space.drop() && !space.drop());
    assertEquals(new SpaceSize(0, 0, 0, 0), space.size());
  }

  @Test
  void aLongReadShowsOneMoment() {
    Space space = db.space("moment");
    Map<String, String> rows = IntStream.range(0, 2100).boxed().collect(Collectors.toMap(at -> Keys.of("row", at), at -> "0"));
    space.setMany(rows);
    List<String> ends = List.of(Keys.of("row", 0), Keys.of("row", 2099));
    AtomicBoolean isOver = new AtomicBoolean();
    CompletableFuture<Void> writer = Checks.beside(() -> {
      for (int round = 1; !isOver.get(); round++) space.setMany(Map.of(ends.get(0), "" + round, ends.get(1), "" + round));
      return null;
    });
    List<String> keys = rows.keySet().stream().sorted().toList();
    for (int round = 0; round < 3; round++) {
      List<RangeRow> read = space.range(Range.all()).stream().toList();
      assertEquals(List.of(2100, read.get(0).value()), List.of(read.size(), read.get(2099).value()));
      List<KeyResult<String>> many = space.getMany(keys);
      assertEquals(many.get(0).value(), many.get(2099).value());
    }
    isOver.set(true);
    Checks.result(writer);
    refusal(ErrorCode.BAD_REQUEST, () -> space.deleteRange(Range.prefix("row")));
    assertEquals(2099, space.deleteRange(Range.prefix(Keys.prefix("row")).start(Keys.of("row", 1))));
  }

  @Test
  void aTransactionCommitsAllOrNothing() {
    Space space = db.space("commit");
    space.list("queue").pushLastMany(List.of("a", "b", "c"));
    space.setOf("tags").add("t");
    space.sortedSet("scores").addMany(Map.of("low", 1.0, "high", 2.0));
    PendingSum credit = space.transaction(tx -> {
      byte[] buffer = {'1'};
      tx.set("buffer", buffer);
      buffer[0] = '2';
      tx.set("gone", "v");
      tx.delete("gone");
      assertEquals(List.of(Optional.of("1"), Optional.empty()), tx.getMany(List.of("buffer", "gone")));
      assertEquals(List.of("buffer", "queue", "scores", "tags"), keysOf(tx.range(Range.all())));
      assertEquals(List.of("c", "b"), tx.list("queue").popLastMany(2));
      assertEquals("t low", tx.setOf("tags").pop().orElseThrow() + " "
          + tx.sortedSet("scores").popMin().orElseThrow().member());
      tx.hash("hash").increment("n", 2);
      PendingSum sum = tx.add("credit", 100, Option.ttl(HOUR));
      Stream.<Runnable>of(sum::toString, () -> tx.get("credit"), tx.list("queue")::popLast)
          .forEach(call -> refusal(ErrorCode.BAD_REQUEST, call::run));
      return sum;
    });
    assertEquals(List.of(100L, List.of("a"), 0L, 1L, Optional.of("2")), List.of(credit.sum(), space.list("queue").range(0, -1),
        space.setOf("tags").size(), space.sortedSet("scores").size(), space.hash("hash").get("n")));
    MemDbException error = refusal(ErrorCode.OUT_OF_BOUNDS, () -> space.transaction(tx -> {
      tx.set("buffer", "lost");
      tx.enqueue("never", "{}");
      return tx.add("credit", -101, Bounds.min(0));
    }));
    assertThrows(ArithmeticException.class, () -> space.transaction(tx -> {
      tx.set("buffer", "lost");
      throw new ArithmeticException();
    }));
    assertEquals(List.of(Optional.of("credit"), Optional.of("1"), 0L),
        List.of(error.key(), space.get("buffer"), space.size().jobs()));
  }

  @Test
  void aCallThatBypassesTheTransactionIsRefused() {
    Space space = db.space("bypass");
    Space other = db.space("other");
    Transaction ended = space.transaction(tx -> {
      for (Runnable call : List.<Runnable>of(() -> db.space("bypass").get("k"), space.hash("h")::size, space::drop,
          () -> space.range(Range.all()), () -> space.transaction(inner -> null), () -> other.set("k", "v"),
          () -> other.enqueue("never", "{}"), () -> other.transaction(inner -> inner.add("n", 1)))) {
        Checks.says("A transaction's function has", refusal(ErrorCode.BAD_REQUEST, call::run));
      }
      assertEquals(other.get("k"), other.transaction(inner -> inner.get("k")));
      db.set("beside", "v");
      return tx;
    });
    refusal(ErrorCode.BAD_REQUEST, () -> ended.set("k", "v"));
    assertFalse(space.drop() || other.drop());
  }

  @Test
  void aConflictRunsTheFunctionAgain() {
    Space space = db.space("conflict");
    assertEquals(2, runsBeside(space, "read", tx -> tx.get("read")));
    assertEquals(1, runsBeside(space, "unread", tx -> tx.get("read")));
    assertEquals(2, runsBeside(space, "agent:1", tx -> keysOf(tx.range(Range.prefix("agent:")))));
    assertEquals(1, runsBeside(space, "unread", tx -> keysOf(tx.range(Range.prefix("agent:")))));
    // The second run of one that only reads has a moment of its own, however many keys it reads.
    AtomicInteger runs = new AtomicInteger();
    assertTrue((boolean) space.transaction(tx -> {
      String value = "" + runs.incrementAndGet();
      Optional<String> first = tx.get("first");
      IntStream.range(0, 20).forEach(at -> tx.get("k" + at));
      Checks.result(Checks.beside(() -> space.setMany(Map.of("first", value, "last", value))));
      return first.equals(tx.get("last"));
    }));
    assertEquals(2, runs.get());
    refusal(ErrorCode.TIMEOUT, () -> space.transaction(tx -> {
      tx.get("read");
      Checks.result(Checks.beside(() -> space.change("read", Change.append("."))));
      return tx.add("never", 1);
    }, Option.timeout(Duration.ofMillis(200))));
    assertFalse(space.contains("never"));
  }

  @Test
  void transactionsOfManyThreadsLoseNoUpdate() {
    Space space = db.space("threads");
    IntStream.range(0, 24).mapToObj(at -> Checks.beside(() -> space.transaction(tx -> {
      tx.set("n", "" + (Integer.parseInt(tx.get("n").orElse("0")) + 1));
      return tx.add("added", 1);
    }))).toList().forEach(Checks::result);
    assertEquals(List.of(Optional.of("24"), Optional.of("24")), List.of(space.get("n"), space.get("added")));
  }

  @Test
  void anIndexIsBuiltByItsFirstQuery() {
    Space space = db.space("index");
    space.setMany(IntStream.range(0, 1200).boxed().collect(Collectors.toMap(at -> Keys.of("ticket", at),
        at -> "{\"status\":\"" + (at % 2 == 0 ? "o\\\"pen" : "closed") + "\",\"rank\":" + at + "}")));
    Index byStatus = Index.of("ticket", "status", "rank");
    IndexQuery open = byStatus.by("o\"pen");
    assertEquals(List.of(600L, 2L, 0L),
        Stream.of(open, open.start(9.5).end(14), byStatus.by((Object) null)).map(space::count).toList());
    RangeRow last = space.query(open.reverse().limit(1)).next().orElseThrow();
    assertEquals(Keys.of("ticket", 1198) + "={\"status\":\"o\\\"pen\",\"rank\":1198}", last.toString());
    assertEquals(List.of(599L, List.of(Keys.of("ticket", 2))), space.transaction(tx -> {
      tx.delete(Keys.of("ticket", 0));
      return List.of(tx.count(open), keysOf(tx.query(open.limit(1))));
    }));
    // The second run has a pinned state, which lacks this index.
    assertEquals(1199, (long) space.transaction(tx -> {
      if (tx.get("runs").isEmpty()) Checks.result(Checks.beside(() -> space.cas("runs", null, "1")));
      tx.get("next");
      return tx.count(Index.of("ticket", "rank", "status").by());
    }));
    assertEquals(1, space.count(Index.of("ticket", "rank").unique().by(7)));
    refusal(ErrorCode.DUPLICATE, () -> space.set(Keys.of("ticket", "new"), "{\"rank\":7}"));
  }

  @Test
  void liveChangesKeepACopy() {
    Space space = db.space("changes");
    space.setMany(Map.of("k:a", "1", "k:b", "2", "other", "3"));
    Cursor<ChangesBatch> changes = space.changes("k:", Option.live());
    ChangesBatch first = changes.next().orElseThrow();
    assertEquals(List.of("k:a", "k:b"), first.puts().stream().map(ChangesBatch.Put::key).toList());
    changes.nextAsync().cancel(true);
    space.set("other", "4");
    space.delete("k:a");
    ChangesBatch second = changes.next().orElseThrow();
    assertEquals(List.of(true, false, false), Stream.of("k:a", "k:b", "other").map(second.cleared().get(0)::has).toList());
    CompletableFuture<Optional<ChangesBatch>> waiting = changes.nextAsync();
    changes.close();
    assertEquals(Optional.empty(), Checks.result(waiting));
    space.set("k:c", "5");
    List<ChangesBatch> rest = space.changes("k:", Option.since(second.token()), Option.withoutValues()).stream().toList();
    assertEquals(List.of("k:c false"),
        rest.stream().flatMap(one -> one.puts().stream()).map(put -> put.key() + " " + put.value().isPresent()).toList());
  }

  @Test
  void aWatchReportsATransactionWhole() {
    MemDb own = MemDb.builder(URL).connectTimeout(Checks.PATIENCE).connect();
    Space space = own.space("watched");
    space.set("a", "1");
    Cursor<WatchEvent> watch = space.watch("");
    Cursor<WatchEvent> fromNow = space.watch("", Option.fromNow());
    assertEquals(List.of("GAP, PUT a, SYNCED", "SYNCED"), List.of(untilWhole(watch), untilWhole(fromNow)));
    space.transaction(tx -> {
      tx.delete("a");
      tx.hash("h").set("f", "v");
      return tx.add("n", 1);
    });
    assertEquals(List.of("DELETE a, COLLECTION h, PUT n"),
        Stream.of(watch, fromNow).map(SpaceTest::untilWhole).distinct().toList());
    space.expire(HOUR);
    assertEquals(space.expiresAt(), watch.next().orElseThrow().version().expiresAt());
    assertEquals("PUT n", untilWhole(watch));
    space.drop();
    assertEquals("DELETE h, DELETE n", untilWhole(watch));
    CompletableFuture<Optional<WatchEvent>> waiting = watch.nextAsync();
    own.close();
    assertEquals(Optional.empty(), Checks.result(waiting));
  }

  @Test
  void cursorsAndTokensOfTypeScriptWorkHereAndTheOtherWayRound() {
    Space space = db.space(Keys.of("shared", 1));
    RangeCursor range = space.range(Range.prefix(Keys.prefix("row")).limit(1).after(System.getProperty("space.range")));
    RangeCursor query = space.query(Index.of("row", "kind", "n").by("ü\n").limit(1).after(System.getProperty("space.query")));
    assertEquals(List.of(Keys.of("row", 2), Keys.of("row", 2)),
        Stream.of(range, query).flatMap(rows -> keysOf(rows).stream()).toList());
    space.set("news", "1");
    ChangesBatch batch = space.changes("", Option.since(System.getProperty("space.changes"))).next().orElseThrow();
    WatchEvent event = space.watch("", Option.from(System.getProperty("space.watch"))).next().orElseThrow();
    assertEquals(List.of("news", "news"), List.of(batch.puts().get(0).key(), event.key()));
    db.set("shared",
        String.join(" ", range.cursor().orElseThrow(), query.cursor().orElseThrow(), batch.token(), event.token()));
    space.enqueue("to-typescript", "{\"from\":\"Java\"}", Option.key("7"));
  }

  /** How often a transaction runs if another thread writes a key during its first run. */
  private static int runsBeside(Space space, String written, Consumer<Transaction> read) {
    AtomicInteger runs = new AtomicInteger();
    return space.transaction(tx -> {
      read.accept(tx);
      if (runs.incrementAndGet() == 1) Checks.result(Checks.beside(() -> space.change(written, Change.append("."))));
      tx.set("result", "v");
      return runs.get();
    });
  }

  private static String untilWhole(Cursor<WatchEvent> watch) {
    List<String> events = new ArrayList<>();
    for (WatchEvent event : watch) {
      boolean hasKey = event.kind() != WatchEvent.Kind.GAP && event.kind() != WatchEvent.Kind.SYNCED;
      events.add(event.kind() + (hasKey ? " " + event.key() : ""));
      if (event.isWhole()) break;
    }
    return String.join(", ", events);
  }

  private static List<String> keysOf(RangeCursor rows) {
    return rows.stream().map(RangeRow::key).toList();
  }
}
