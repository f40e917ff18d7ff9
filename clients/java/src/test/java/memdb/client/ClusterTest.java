package memdb.client;

import static memdb.client.Checks.refusal;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * test/system/java/java.long.test.ts starts three real nodes, and passes their URL and the process to be killed as properties.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ClusterTest {
  private static final String URL = System.getProperty("cluster.url");
  private static final Option HOUR = Option.ttl(Duration.ofHours(1));

  private static MemDb db;

  @BeforeAll
  static void connect() {
    assumeTrue(URL != null, "test/system/java/java.long.test.ts starts the cluster of these tests");
    db = MemDb.builder(URL).connectTimeout(Checks.PATIENCE).connect();
  }

  @AfterAll
  static void close() {
    if (db != null) db.close();
  }

  @Test
  void aClientWithTlsIsToldThatTheNodesHaveNone() {
    ClientBuilder builder = MemDb.builder(URL + "&tls=true").connectTimeout(Checks.PATIENCE);
    Checks.says("does not speak TLS", refusal(ErrorCode.TLS_FAILED, builder::connect));
  }

  @Test
  void valuesOfAnyBytesComeBack() {
    byte[] key = {0, -1};
    byte[] value = new byte[5_000_000];
    new Random(1).nextBytes(value);
    db.set(key, value, Consistency.ALL);
    assertArrayEquals(value, db.getBytes(key, Consistency.ONE).orElseThrow());
    db.delete(key);
    assertFalse(db.contains(key));
    db.set("empty", "");
    assertEquals(Optional.of(""), db.get("empty"));
    refusal(ErrorCode.KEY_TOO_LARGE, () -> db.set("k".repeat(5000), "v"));
  }

  @Test
  void versionsTellStampAndDeadlineAndReplicasAgree() {
    db.set("version", "v", Consistency.ALL, HOUR);
    Version version = db.getVersion("version");
    assertTrue(version.expiresAt().orElseThrow().isAfter(Instant.now().plusSeconds(3000)));
    assertTrue(db.token() >= version.stamp().counter());
    QuorumResult result = db.quorumGet("version", Option.allReplies()).await();
    assertTrue(result.agreed());
    assertEquals(List.of(version, version, version),
        result.responses().stream().map(one -> one.version().orElseThrow()).toList());
    assertNull(db.quorumGet("never set").awaitQuorum(Checks.PATIENCE).orElseThrow().mostUpToDate());
  }

  @Test
  void deadlinesAreStoredToTheMillisecond() {
    Instant deadline = Instant.ofEpochMilli(System.currentTimeMillis() + 3_600_000);
    Option option = Option.expiresAt(deadline.minusNanos(1));
    db.set("deadline/set", "v", option);
    db.setMany(Map.of("deadline/many", "v"), option);
    db.set("deadline/serial", "v", Consistency.SERIAL, option);
    db.cas("deadline/cas", null, "v", option);
    for (String name : List.of("set", "many", "serial", "cas")) {
      assertEquals(Optional.of(deadline), db.getVersion("deadline/" + name).expiresAt(), name);
    }
  }

  @Test
  void batchesAndScans() {
    Map<String, String> entries = new TreeMap<>();
    for (int at = 0; at < 5000; at++) entries.put("many/" + at, "value " + at);
    assertTrue(db.setMany(entries, HOUR).stream().allMatch(result -> result.error().isEmpty()));
    List<KeyResult<String>> read = db.getMany(entries.keySet());
    assertEquals(List.copyOf(entries.values()), read.stream().map(result -> result.value().orElseThrow()).toList());
    assertEquals(List.copyOf(entries.keySet()), db.keys("many/").stream().sorted().toList());
  }

  @Test
  void rangesComeInOrderAndGoOnFromCursors() {
    List<String> names = IntStream.range(1000, 2100).mapToObj(at -> "sorted:" + at).toList();
    db.setMany(names.stream().collect(Collectors.toMap(name -> name, name -> "v")));
    Range all = Range.prefix("sorted:");
    assertEquals(names, db.range(all).stream().map(RangeRow::key).toList());
    List<String> found = new ArrayList<>();
    String cursor = null;
    do {
      RangeCursor page = db.range(all.reverse().limit(300).after(cursor));
      for (RangeRow row : page) found.add(0, row.key());
      cursor = page.cursor().orElse(null);
    } while (cursor != null);
    assertEquals(names, found);
    Range two = all.start("sorted:1500").end("sorted:1502");
    assertEquals("[sorted:1500, sorted:1501]", db.range(two.withoutValues()).stream().toList().toString());
    refusal(ErrorCode.BAD_REQUEST, () -> two.start("sorted:2"));
    for (String wrong : List.of("?", "a", "AAAA", System.getProperty("cluster.cursor"))) {
      refusal(ErrorCode.BAD_REQUEST, () -> db.range(all.after(wrong)));
    }
  }

  @Test
  void manyKeysAndRangesAreDeleted() {
    try (MemDb inside = MemDb.builder(URL).keyPrefix("gone:").connectTimeout(Checks.PATIENCE).connect()) {
      inside.setMany(IntStream.range(0, 1100).boxed().collect(Collectors.toMap(at -> Keys.of("a", at), at -> "v")));
      inside.hash(Keys.of("a", "hash")).set("f", "v");
      inside.set("a", "v");
      var deletion = inside.async().deleteMany(List.of(Keys.of("a", 0), "", "none"));
      List<KeyResult<?>> results = Checks.failure(ErrorCode.KEY_EMPTY, Outcome.UNKNOWN, deletion).results();
      assertEquals(List.of(false, true, false), results.stream().map(one -> one.error().isPresent()).toList());
      Range all = Range.prefix(Keys.prefix("a"));
      for (Range slip : List.of(Range.all(), Range.prefix("").start(""), all.limit(5), all.delimiter(":"))) {
        refusal(ErrorCode.BAD_REQUEST, () -> inside.deleteRange(slip));
      }
      for (Range slip : List.of(Range.prefix(Keys.of("a")), all.end(Keys.of("a", "5")))) {
        Checks.says("Nothing was deleted", refusal(ErrorCode.BAD_REQUEST, () -> inside.deleteRange(slip)));
      }
      assertEquals(2, inside.deleteRange(all.start(Keys.of("a", 9)).end(Keys.of("a", 11)), Consistency.SERIAL));
      assertEquals(List.of(1098L, 0L), List.of(inside.async().deleteRange(all).join(), inside.deleteRange(all)));
      assertEquals(List.of("a"), inside.keys("").stream().toList());
    }
  }

  /** The TypeScript client has written the keys, and made the cursor after the first row. */
  @Test
  void aRangeHasFoldersAndCollectionsAndTheCursorsOfTypeScript() {
    try (MemDb inside = MemDb.builder(URL).keyPrefix("tree:").connectTimeout(Checks.PATIENCE).connect()) {
      Range folders = Range.all().delimiter("/");
      RangeCursor first = inside.range(folders);
      assertEquals("a/ folder", first.next().orElseThrow().toString());
      assertEquals(Optional.of(System.getProperty("cluster.cursor")), first.cursor());
      RangeCursor rest = inside.range(folders.after(first.cursor().orElseThrow()));
      assertEquals("[b=v, c hash]", rest.stream().toList().toString());
      assertEquals(Optional.empty(), rest.cursor());
      RangeCursor whole = db.range(Range.prefix("tree:").delimiter("/"));
      whole.next();
      RangeCursor crossed = inside.range(folders.after(whole.cursor().orElseThrow()));
      assertEquals("[b=v, c hash]", crossed.stream().toList().toString());
    }
  }

  /** The TypeScript client has written the space. */
  @Test
  void aSpaceIsOfTheWrongTypeAndIsListedWatchedAndDroppedWithItsRange() {
    try (MemDb inside = MemDb.builder(URL).keyPrefix("tenants:").connectTimeout(Checks.PATIENCE).connect()) {
      inside.set("t:z", "v");
      Checks.says("space", refusal(ErrorCode.WRONG_TYPE, () -> inside.get("t:acme")));
      Checks.says("space", refusal(ErrorCode.WRONG_TYPE, () -> inside.set("t:acme", "v")));
      Checks.says("space", refusal(ErrorCode.WRONG_TYPE, () -> inside.delete("t:acme")));
      refusal(ErrorCode.WRONG_TYPE, () -> inside.hash("t:acme").clear());
      assertEquals(List.of("t:acme", "t:z"), inside.keys("t:").stream().sorted().toList());
      assertEquals("[t:acme space, t:z=v]", inside.range(Range.prefix("t:")).stream().toList().toString());
      Watch watch = inside.watch("t:a");
      assertEquals("GAP", told(watch));
      assertEquals(Optional.of("space"), watch.next().orElseThrow().collection());
      assertEquals("SYNCED", told(watch));
      assertEquals(2, inside.deleteRange(Range.prefix("t:")));
      assertEquals("DELETE t:acme", told(watch));
    }
  }

  @Test
  void valuesThatDoNotFitIntoOneReplyAreReadAlone() {
    byte[] key = Arguments.bytes("large");
    assertEquals(Optional.empty(), db.setManyBytes(List.of(Map.entry(key, new byte[2_000_000]))).get(0).error());
    for (KeyResult<byte[]> result : db.getManyBytes(Collections.nCopies(5, key))) {
      assertEquals(2_000_000, result.value().orElseThrow().length);
    }
  }

  @Test
  void compareAndSet() {
    assertTrue(db.cas("cas", null, "a", HOUR));
    CasResult lost = db.compareAndSet("cas", "b", "c");
    assertEquals(List.of(false, Optional.of("a")), List.of(lost.applied(), lost.actual()));
    assertTrue(db.compareAndSet("cas", "a", null).stamp().compareTo(lost.stamp()) > 0);
    db.set("cas", "d", Consistency.SERIAL);
    assertEquals(Optional.of("d"), db.get("cas", Consistency.SERIAL));
    db.delete("cas", Consistency.SERIAL);
    assertFalse(db.contains("cas"));
  }

  @Test
  void changes() {
    assertFalse(db.change("change", Change.set("1").ifPresent()).applied());
    Stamp stamp = db.change("change", Change.set("1").ifAbsent().expireAfter(Duration.ofHours(1))).stamp();
    Optional<Instant> deadline = db.getVersion("change").expiresAt();
    assertEquals(Optional.of("1"), db.change("change", Change.append("0").ifStamp(stamp)).before());
    assertFalse(db.change("change", Change.delete().ifStamp(stamp)).applied());
    assertFalse(db.change("change", Change.delete().ifNotValue("10")).applied());
    ChangeResult added = db.change("change", Change.add(-15).expireAfter(Duration.ofDays(1)).unlessExpiring());
    assertEquals(List.of(OptionalLong.of(-5), Optional.of(deadline.orElseThrow())),
        List.of(added.sum(), added.expiresAt()));
    assertFalse(db.change("change", Change.add(10, -5, 4)).applied());
    Instant later = Instant.ofEpochSecond(Instant.now().getEpochSecond() + 7200);
    db.change("change", Change.keep().expireAt(later));
    db.change("change", Change.set("text").ifValue("-5").keepExpiry());
    assertEquals(Optional.of(later), db.getVersion("change").expiresAt());
    refusal(ErrorCode.NO_NUMBER, () -> db.change("change", Change.add(1)));
    db.change("change", Change.keep().neverExpire());
    assertEquals(Optional.empty(), db.getVersion("change").expiresAt());
    assertEquals(Optional.of("text"), db.change("change", Change.delete()).before());
  }

  @Test
  void resolveTellsWhatBecameOfAnOperation() {
    SerialRequest<CasResult> cas = SerialRequest.cas(Arguments.bytes("resolve"), null, new byte[1], Expiry.NEVER);
    Engine engine = MemDb.builder(URL).connectTimeout(Checks.PATIENCE).token(db.token()).build();
    engine.open();
    byte[] sent = engine.loop.get(engine.session::nextOperationId);
    byte[] neverSent = engine.loop.get(engine.session::nextOperationId);
    assertTrue(new PlainCall<>(engine, cas.copy(sent, false, 0), Checks.PATIENCE.toMillis()).await().isApplied());
    engine.close();
    assertEquals(Resolution.APPLIED, db.resolve(cas.operationId(sent)));
    assertEquals(Resolution.NOT_APPLIED, db.resolve(cas.operationId(neverSent)));
  }

  @Test
  void counters() {
    Counter counter = db.counter("count/a");
    assertEquals(5, counter.add(5));
    assertEquals(3, counter.subtract(2));
    counter.addPlain(20, Consistency.QUORUM);
    counter.subtractPlain(10, Consistency.ALL);
    assertEquals(13, counter.get());
    assertEquals(14, counter.add(1, Consistency.ALL));
    assertEquals(13, counter.subtract(1, Consistency.QUORUM));
    Counter extreme = db.counter("count/b");
    assertEquals(Long.MIN_VALUE, extreme.add(Long.MIN_VALUE));
    refusal(ErrorCode.COUNTER_OVERFLOW, () -> extreme.subtract(1));
    assertEquals(0, extreme.subtract(Long.MIN_VALUE));
    assertEquals(List.of("count/a", "count/b"), db.counters("count/").stream().sorted().toList());
    assertEquals("13", db.watchCounters("count/a").stream().skip(1).findFirst().orElseThrow().value());
  }

  @Test
  void hashes() {
    HashOf<String> user = db.hash("hash");
    assertTrue(user.set("name", "Ädä"));
    assertEquals(2, user.setMany(Map.of("name", "Ädä", "born", "1815", "empty", "")));
    assertFalse(user.setIfAbsent("born", "1"));
    assertEquals(List.of(Optional.of(""), Optional.empty()), user.getMany(List.of("empty", "nothing")));
    assertEquals(Long.MIN_VALUE + 1815, user.increment("born", Long.MIN_VALUE));
    refusal(ErrorCode.COUNTER_OVERFLOW, () -> user.increment("born", Long.MIN_VALUE));
    refusal(ErrorCode.NO_NUMBER, () -> user.increment("name", 1));
    refusal(ErrorCode.WRONG_TYPE, () -> db.get("hash"));
    refusal(ErrorCode.WRONG_TYPE, () -> db.list("hash").size());
    refusal(ErrorCode.WRONG_TYPE, () -> db.setOf("hash").scan().next());
    assertTrue(user.delete("born") && user.deleteMany(List.of("empty", "nothing")) == 1 && !user.contains("born"));
    assertEquals(Map.of("name", "Ädä"), user.getAll());
    byte[] bytes = {0, -1, 13, 10};
    user.asBytes().set(bytes, bytes);
    assertArrayEquals(bytes, user.asBytes().getAll().get(bytes));
    Instant deadline = Instant.parse("2200-01-31T12:00:00.123Z");
    assertTrue(user.expire(Duration.ofHours(1)) && user.expireAt(deadline));
    assertEquals(Optional.of(deadline), user.expiresAt());
    assertTrue(user.persist() && user.expiresAt().isEmpty() && user.clear() && user.get("name").isEmpty());
  }

  @Test
  void sets() {
    SetOf<String> tags = db.setOf("set");
    assertTrue(tags.add("a") && tags.contains("a"));
    assertEquals(4, tags.addMany(List.of("a", "b", "c", "d", "e")));
    assertTrue(tags.delete("d") && tags.deleteMany(List.of("d", "e")) == 1);
    assertEquals(Set.of("a", "b", "c"), tags.getAll());
    List<String> popped = new ArrayList<>(tags.popMany(2));
    popped.add(tags.pop().orElseThrow());
    assertEquals(Set.of("a", "b", "c"), Set.copyOf(popped));
    assertEquals(Optional.empty(), tags.pop());
  }

  @Test
  void sortedSets() {
    double infinity = Double.POSITIVE_INFINITY;
    SortedSetOf<String> set = db.sortedSet("sorted");
    assertTrue(set.add("a", -infinity));
    assertEquals(4, set.addMany(Map.of("b", 1e-7, "c", 0.1, "d", 1e21, "e", infinity)));
    assertEquals(0.1 + 0.2, set.increment("c", 0.2));
    assertEquals(List.of(OptionalDouble.of(1e21), OptionalDouble.empty()), List.of(set.score("d"), set.score("z")));
    assertEquals(List.of(OptionalLong.of(1), OptionalLong.empty()), List.of(set.rank("b"), set.reverseRank("z")));
    assertEquals(List.of(new ScoredMember<>("b", 1e-7)), set.range(1, 1));
    assertEquals(set.range(3, 3), set.reverseRange(1, 1));
    assertEquals(set.range(2, 3), set.rangeByScore(0, infinity, 1, 2));
    assertEquals(set.reverseRange(1, 2), set.reverseRangeByScore(0, infinity, 1, 2));
    assertEquals(List.of(2L, 2L), List.of(set.countByScore(0, 1), set.deleteByScore(0, 1)));
    assertEquals(Optional.of(new ScoredMember<>("a", -infinity)), set.popMin());
    assertEquals(Optional.of(new ScoredMember<>("e", infinity)), set.popMax());
    assertTrue(set.delete("d") && set.deleteMany(List.of("d")) == 0 && set.popMin().isEmpty());
  }

  @Test
  void lists() {
    ListOf<String> list = db.list("list");
    assertEquals(List.of(), list.popFirstMany(2));
    assertEquals(5, list.pushLastMany(List.of("d", "x", "e", "f", "g")));
    assertEquals(List.of(6L, 8L), List.of(list.pushFirst("c"), list.pushFirstMany(List.of("b", "a"))));
    list.set(-2, "x");
    refusal(ErrorCode.BAD_REQUEST, () -> list.set(8, "x"));
    assertEquals(2, list.delete("x"));
    list.trim(0, -2);
    assertEquals(List.of("a", "b", "c", "d", "e"), list.range(0, -1));
    assertEquals(List.of(Optional.of("b"), Optional.of("e")), List.of(list.get(1), list.popLast()));
    assertEquals(List.of("d", "c"), list.popLastMany(2));
    List<String> many = Collections.nCopies(9, "x".repeat(1 << 20));
    Checks.says("limits.max_value", refusal(ErrorCode.BATCH_TOO_LARGE, () -> list.pushLastMany(many)));
    AsyncListOf<String> async = db.async().list("list");
    List<CompletableFuture<?>> calls = List.of(async.pushLast("z"), async.size(), async.popFirst(), async.range(0, -1));
    assertEquals(List.of(3L, 3L, Optional.of("a"), List.of("b", "z")), calls.stream().map(Checks::result).toList());
  }

  @Test
  void largeCollectionsAreScannedInPages() {
    List<String> names = IntStream.range(1000, 2100).mapToObj(Integer::toString).toList();
    db.hash("big hash").setMany(names.stream().collect(Collectors.toMap(name -> name, name -> name)));
    db.setOf("big set").addMany(names);
    db.sortedSet("big sorted").addMany(names.stream().collect(Collectors.toMap(name -> name, Double::valueOf)));
    db.list("big list").pushLastMany(names);
    assertEquals(names, db.hash("big hash").scan().stream().map(Map.Entry::getValue).sorted().toList());
    assertEquals(names, db.setOf("big set").scan().stream().sorted().toList());
    assertEquals(names, db.sortedSet("big sorted").scan().stream().map(ScoredMember::member).sorted().toList());
    assertEquals(names, db.list("big list").scan().stream().toList());
  }

  /** The first answer is discarded, and the same request is sent again as a retry would be. */
  @Test
  void aRepeatedPopReturnsTheSameElement() {
    db.list("retried").pushLastMany(List.of("a", "b"));
    Engine engine = MemDb.builder(URL).token(db.token()).connectTimeout(Checks.PATIENCE).build();
    try (MemDb other = new MemDb(engine)) {
      engine.open();
      SerialRequest<String> pop = new Command<>("lpop", Arguments.bytes("retried"), Elements.TEXT)
          .execute(reply -> Arguments.text(reply.bytes()));
      byte[][] id = new byte[1][];
      engine.loop.run(() -> id[0] = engine.session.nextOperationId());
      for (int copy = 0; copy < 3; copy++) {
        Request<Answer<String>> attempt = pop.copy(id[0], copy > 0, copy);
        assertEquals("a", new PlainCall<>(engine, attempt, Checks.PATIENCE.toMillis()).await().result());
      }
      assertEquals(List.of("b"), other.list("retried").range(0, -1));
    }
  }

  @Test
  void futuresDoTheSame() {
    AsyncMemDb async = db.async();
    IntStream.rangeClosed(1, 200).mapToObj(at -> async.set("async", "" + at)).toList().forEach(Checks::result);
    assertEquals(Optional.of("200"), Checks.result(async.get("async")));
    Checks.result(async.delete("async"));
    assertFalse(Checks.result(async.contains("async")));
    assertTrue(Checks.result(async.cas("async", null, "b")));
    assertEquals(Optional.of("b"), Checks.result(async.change("async", Change.set("c"))).before());
    assertEquals("c", Checks.result(async.quorumGet("async")).mostUpToDate());
    assertEquals(-2, Checks.result(async.counter("async").subtract(2)));
  }

  @Test
  void aWatchListsFollowsAndTellsOfExpiry() {
    db.set("watch/a", "1");
    Watch watch = db.watch("watch/");
    assertEquals("GAP", told(watch));
    assertEquals("PUT watch/a", told(watch));
    assertEquals("SYNCED", told(watch));
    db.delete("watch/a");
    assertEquals("DELETE watch/a", told(watch));
    db.set("watch/b", "2", Option.ttl(Duration.ofMillis(300)));
    // On a busy machine the value may be over before the watch reads it, and then no put comes.
    assertEquals("watch/b",
        watch.stream().filter(event -> event.kind() == WatchEvent.Kind.DELETE).findFirst().orElseThrow().key());
  }

  @Test
  void tryAddAdmitsWhatFits() {
    Counter limiter = db.counter("limiter", HOUR);
    assertEquals(new TryAddResult(true, 1, Optional.of(Duration.ZERO)), limiter.tryAdd(2, 3));
    TryAddResult refused = Checks.result(db.async().counter("limiter", HOUR).tryAdd(2, 3));
    assertEquals(List.of(false, 1L), List.of(refused.added(), refused.remaining()));
    assertTrue(refused.retryAfter().orElseThrow().toMinutes() > 50);
    assertEquals(new TryAddResult(false, 1, Optional.empty()), limiter.tryAdd(4, 3));
    assertEquals(2, limiter.get());
    refusal(ErrorCode.BAD_REQUEST, () -> limiter.tryAdd(0, 3));
  }

  @Test
  void countersExpireAndAreDeleted() {
    Instant soon = Instant.ofEpochMilli(System.currentTimeMillis() + 600_000);
    Counter counter = db.counter("ending");
    counter.addPlain(1, Consistency.ALL);
    db.counter("ending", Option.expiresAt(soon)).subtractPlain(2, Consistency.ALL);
    assertEquals(9, db.counter("ending", Option.expiresAt(soon)).add(10));
    assertEquals(109, Checks.result(db.async().counter("ending", HOUR).add(100)));
    List<CounterPart> parts = counter.parts();
    assertEquals(List.of(8L, 100L, 1L), parts.stream().map(CounterPart::value).toList());
    assertEquals(Optional.of(soon), parts.get(0).expiresAt());
    assertEquals(Optional.empty(), parts.get(2).expiresAt());
    refusal(ErrorCode.BAD_REQUEST, () -> counter.delete(Consistency.ONE));
    refusal(ErrorCode.BAD_REQUEST, () -> db.counter("ending", Option.fromNow()));
    counter.delete();
    assertEquals(List.of(), Checks.result(db.async().counter("ending").parts()));
    assertEquals(5, counter.add(5));
    AsyncCounter serial = db.async().counter("only serial");
    serial.add(100);
    serial.delete();
    assertEquals(7, Checks.result(serial.add(7)));
  }

  @Test
  void aKeyPrefixIsPutBeforeEveryNameAndRemovedFromEveryResult() {
    try (MemDb shop = MemDb.builder(URL + "&keyPrefix=a%26b:").connectTimeout(Checks.PATIENCE).connect()) {
      shop.set("set", "v");
      shop.cas("cas", null, "v");
      shop.change("change", Change.add(1));
      shop.list("list").asBytes().pushLast(new byte[1]);
      assertEquals("many", shop.setMany(Map.of("many", "v")).get(0).key());
      FencedLock lock = shop.lock("lock");
      List<String> names = List.of("cas", "change", "list", "lock", "many", "set");
      assertEquals(names, shop.keys("").stream().sorted().toList());
      assertEquals(names, db.keys("a&b:").stream().map(key -> key.substring(4)).sorted().toList());
      assertEquals("v", shop.quorumGet("set").await().mostUpToDate());
      List<KeyResult<?>> read = refusal(ErrorCode.KEY_EMPTY, () -> shop.getMany(List.of("set", ""))).results();
      assertEquals("set v", read.get(0).key() + " " + read.get(0).value().orElseThrow());
      refusal(ErrorCode.KEY_EMPTY, read.get(1)::value);
      refusal(ErrorCode.KEY_EMPTY, () -> shop.get(""));
      refusal(ErrorCode.KEY_EMPTY, () -> shop.lock(""));
      Watch watch = shop.watch("s");
      assertEquals(List.of("GAP", "PUT set", "SYNCED"), List.of(told(watch), told(watch), told(watch)));
      shop.delete("set");
      assertEquals("DELETE set", told(watch));
      shop.counter("n").add(1);
      shop.counter("n").addPlain(2, Consistency.ALL);
      assertEquals(List.of(3L, 3L), List.of(shop.counter("n").get(), db.counter("a&b:n").get()));
      assertEquals(List.of("n"), shop.counters("").stream().toList());
      shop.counter("n").delete();
      assertEquals(0, db.counter("a&b:n").get());
      assertTrue(lock.isHeld());
    }
    assertFalse(db.contains("a&b:lock"), "a client that closes releases its locks");
  }

  @Test
  void waitersAreServedInOrderAndThoseThatGiveUpLeave() {
    FencedLock held = db.tryLock("fair").orElseThrow();
    List<CompletableFuture<FencedLock>> line = new ArrayList<>();
    for (int at = 0; at < 5; at++) line.add(db.async().lock("fair"));
    assertEquals(Optional.empty(), db.tryLock("fair"));
    Checks.is(ErrorCode.TIMEOUT, Outcome.UNKNOWN,
        assertThrows(MemDbException.class, () -> db.lock("fair", Option.timeout(Duration.ofMillis(20)))));
    assertTrue(line.remove(2).cancel(true));
    for (CompletableFuture<FencedLock> next : line) {
      assertFalse(next.isDone());
      Checks.result(held.closeAsync());
      assertFalse(held.isHeld());
      assertTrue(Checks.result(next).token() > held.token());
      held = next.join();
    }
    held.close();
    held.close();
    assertFalse(db.contains("fair"));
    try (FencedLock kept = db.lock("kept/lock")) {
      refusal(ErrorCode.WRONG_TYPE, () -> db.delete("kept/lock"));
      refusal(ErrorCode.WRONG_TYPE, () -> db.set("kept/lock", "data"));
      db.set("kept/value", "v");
      assertEquals(1, db.deleteRange(Range.prefix("kept/")));
      assertEquals(Optional.empty(), db.tryLock("kept/lock"));
      assertTrue(kept.isHeld());
    }
    assertTrue(db.claimPeriod("job", Duration.ofDays(1)));
    assertFalse(db.claimPeriod("job", Duration.ofDays(1)));
    db.delete("job:period");
    assertTrue(db.claimPeriod("job", Duration.ofDays(1)));
    Checks.until("a shorter period has passed", () -> db.claimPeriod("job", Duration.ofSeconds(1)));
    db.set("no lock", "{");
    refusal(ErrorCode.WRONG_TYPE, () -> db.lock("no lock"));
  }

  @Test
  void nodesRemoveTheTicketsOfDeadPrograms() {
    Engine engine = MemDb.builder(URL).connectTimeout(Checks.PATIENCE).build();
    engine.open();
    List<LockRequests.Edit> joins = IntStream.range(0, 3)
        .mapToObj(at -> new LockRequests.Edit(LockRequests.Verb.JOIN, LockTicket.create(engine, 100))).toList();
    var edit = LockRequests.edit(Arguments.bytes("dead"), joins);
    var join = new SerialCall<>(engine, edit, 60_000);
    assertEquals(3, join.await().orElseThrow().holders().size());
    engine.close();
    Checks.until("the lock is free", () -> !db.contains("dead"));
  }

  /** Comes first, while the token is young. */
  @Test
  @Order(0)
  void textAndTokensAreThoseOfTheTypeScriptClient() {
    WatchEvent event = db.watch("shared/", Option.from(System.getProperty("cluster.token"))).next().orElseThrow();
    assertEquals("shared/\u00fc from TypeScript", event.key() + " " + event.value());
    db.set("shared/\u00f6", "from Java");
  }

  /** Callers write, count and lock from before the kill until long after the client has noticed it. */
  @Test
  @Order(Integer.MAX_VALUE)
  void nothingIsLostOrCountedTwiceWhenANodeIsKilled() throws ReflectiveOperationException {
    Map<String, String> watched = new ConcurrentHashMap<>();
    Watch watch = db.watch("kill/");
    CompletableFuture<Long> watching = Checks.beside(() -> watch.stream()
        .filter(event -> event.kind() == WatchEvent.Kind.PUT)
        .map(event -> watched.put(event.key(), event.value()))
        .collect(Collectors.counting()));
    Load load = new Load();
    ExecutorService threads = threads();
    List<Future<?>> callers = new ArrayList<>();
    for (int caller = 0; caller < 64; caller++) callers.add(threads.submit(load::run));
    for (int caller = 0; caller < 2; caller++) callers.add(threads.submit(load::contend));
    Supplier<Boolean> hasFailed = () -> callers.stream().anyMatch(Future::isDone);
    Checks.until("the load runs", () -> load.written.size() >= 300 || hasFailed.get());
    awaitTurnsOfBothClients(callers);
    assertTrue(ProcessHandle.of(Long.getLong("cluster.victim")).orElseThrow().destroyForcibly());
    Checks.until("the client notices", () -> db.statistics().connections() == 2);
    int before = load.written.size();
    Checks.until("writes succeed again", () -> load.written.size() >= before + 300 || hasFailed.get());
    awaitTurnsOfBothClients(callers);
    load.isOver = true;
    callers.forEach(Checks::result);
    threads.shutdown();

    List<Long> eachOnce = IntStream.rangeClosed(1, load.rounds.get()).mapToObj(Long::valueOf).toList();
    assertEquals(eachOnce, load.tickets.stream().sorted().toList());
    long unacknowledged = db.counter("kill/plain").get() - load.added.get();
    assertTrue(unacknowledged >= 0 && unacknowledged <= load.unknown.get(), unacknowledged + " of " + load.unknown);
    for (KeyResult<String> result : db.getMany(load.written)) assertEquals(Optional.of(result.key()), result.value());
    Checks.until("the watch tells of every write",
        () -> load.written.stream().allMatch(key -> key.equals(watched.get(key))));
    watch.close();
    assertTrue(Checks.result(watching) >= load.written.size());
    assertEquals(Optional.empty(), db.quorumGet("kill/1", Option.allReplies()).awaitQuorum(Duration.ofSeconds(1)));
  }

  private static void awaitTurnsOfBothClients(List<Future<?>> callers) {
    ListOf<String> turns = db.list("contest/turns");
    long before = turns.size();
    Checks.until("both clients get the lock", () -> {
      callers.stream().filter(Future::isDone).forEach(Checks::result);
      return String.join(" ", turns.range(before, -1)).matches(".*Java.*TypeScript.*Java.*TypeScript.*");
    });
  }

  private static final class Load {
    final AtomicInteger rounds = new AtomicInteger();
    final AtomicInteger added = new AtomicInteger();
    final AtomicInteger unknown = new AtomicInteger();
    final Set<String> written = ConcurrentHashMap.newKeySet();
    final Queue<Long> tickets = new LinkedBlockingQueue<>();
    volatile boolean isOver;

    /** No call may fail but a plain add, when it was on its way to the node that died. */
    void run() {
      while (!isOver) {
        String key = "kill/" + rounds.incrementAndGet();
        db.set(key, key);
        written.add(key);
        assertEquals(Optional.of(key), db.get(key));
        Outcome failed = failureOf(() -> db.counter("kill/plain").addPlain(1, Consistency.QUORUM));
        if (failed == null) added.incrementAndGet();
        if (failed == Outcome.UNKNOWN) unknown.incrementAndGet();
        tickets.add(db.counter("kill/tickets").add(1));
      }
    }

    /** TypeScript's contenders do the same, and check the list (test/system/java/lock-contest.ts). */
    void contend() {
      while (!isOver) {
        try (FencedLock lock = db.lock("contest/lock")) {
          db.list("contest/turns").pushLast(lock.token() + " Java enters");
          db.list("contest/turns").pushLast(lock.token() + " Java leaves");
        }
      }
    }

    /** Null for a write that was acknowledged. */
    private static Outcome failureOf(Runnable write) {
      try {
        write.run();
        return null;
      } catch (MemDbException error) {
        return error.outcome();
      }
    }
  }

  /** Virtual threads where the runtime has them. */
  private static ExecutorService threads() throws ReflectiveOperationException {
    if (Runtime.version().feature() < 21) return Executors.newCachedThreadPool(work -> Loop.daemon("test", work));
    return (ExecutorService) Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null);
  }

  private static String told(Watch watch) {
    return watch.next().orElseThrow().toString().replaceFirst(" (\"|absent).*", "");
  }
}
