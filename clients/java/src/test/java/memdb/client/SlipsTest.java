package memdb.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Makes each call of test/client/slips.txt with every slip that compiles. It must be refused, and send nothing. */
class SlipsTest extends WithFakeNodes {
  private static final Map<String, Option> OPTIONS = Map.of(
      "consistency", Consistency.ALL,
      "ttlMs", Option.ttl(Duration.ofHours(1)),
      "expiresAt", Option.expiresAt(Instant.ofEpochSecond(2_000_000_000)),
      "replies", Option.allReplies(),
      "leaseMs", Option.lease(Duration.ofSeconds(10)),
      "from", Option.fromNow());
  private static final Instant SECONDS_AS_MILLISECONDS = Instant.ofEpochMilli(2_000_000_000);

  private record Row(List<String> kinds, List<String> takes) {}

  /** The calls whose arguments are of other kinds than in TypeScript. They take none of the options above. */
  private static final Map<String, Row> SPACE_ROWS = Stream.of("query", "count", "changes", "enqueue", "cancel")
      .collect(Collectors.toMap(name -> name, name -> new Row(List.of(), List.of())));

  private final List<String> accepted = new ArrayList<>();
  private int slips;

  @Test
  void eachCallRefusesEverySlip() throws IOException, IllegalAccessException {
    connect(1);
    Map<String, Row> rows = rows();
    Map<String, Object> handles = Map.of("db", db, "counter", db.counter("k"), "hash", db.hash("k"),
        "setOf", db.setOf("k"), "sortedSet", db.sortedSet("k"), "list", db.list("k"), "space", db.space("k"));
    for (Map.Entry<String, Object> handle : handles.entrySet()) {
      for (Method method : handle.getValue().getClass().getMethods()) {
        if (!List.of(method.getParameterTypes()).contains(Option[].class)) continue;
        String name = method.getDeclaringClass() == CollectionOf.class ? "hash" : handle.getKey();
        Row row = rows.get(name + "." + method.getName());
        if (row == null && name.equals("space")) {
          row = rows.getOrDefault("db." + method.getName(), SPACE_ROWS.get(method.getName()));
        }
        if (row == null) accepted.add("the table lacks " + method);
        else slip(handle.getValue(), method, row);
      }
    }
    assertEquals(List.of(), accepted);
    assertTrue(slips > 500);
    assertNothingMoreIsSent();
  }

  @Test
  void optionsAndBoundsRefuseTheirSlips() {
    connect(1);
    Range feed = Range.prefix(Keys.prefix("event", "acme"));
    for (Runnable slip : List.<Runnable>of(
        () -> Option.expiresAt(SECONDS_AS_MILLISECONDS),
        () -> Change.keep().expireAt(SECONDS_AS_MILLISECONDS),
        () -> db.hash("k").expireAt(SECONDS_AS_MILLISECONDS),
        () -> Option.lease(Duration.ofMillis(30)),
        () -> db.claimPeriod("k", Duration.ofMillis(60)),
        () -> db.deleteRange(Range.prefix("").end("k")),
        () -> db.deleteRange(feed.start("")),
        () -> db.deleteRange(feed.start(Keys.of(Instant.EPOCH))),
        () -> db.deleteRange(feed.end("z")),
        () -> db.deleteRange(Range.prefix(Keys.of("event", "acme"))))) {
      Checks.refusal(ErrorCode.BAD_REQUEST, slip::run);
    }
    assertNothingMoreIsSent();
  }

  private void slip(Object handle, Method method, Row row) throws IllegalAccessException {
    Class<?>[] types = method.getParameterTypes();
    int last = types.length - 1;
    for (int at = 0; at <= last; at++) {
      String kind = at < row.kinds.size() ? row.kinds.get(at) : "";
      boolean mayBeNull = at > 0 && at < last && (method.getName().equals("compareAndSet") || kind.endsWith("?"));
      if (!types[at].isPrimitive() && !mayBeNull) refuses(handle, method, at, null, "null");
      if (kind.equals("key")) refuses(handle, method, at, types[at] == String.class ? "" : new byte[0], "empty");
    }
    for (Map.Entry<String, Option> option : OPTIONS.entrySet()) {
      if (row.takes.contains(option.getKey())) continue;
      refuses(handle, method, last, new Option[] {option.getValue()}, "does not take the option");
    }
  }

  /** Calls the method with right arguments, except for one. */
  private void refuses(Object handle, Method method, int at, Object slip, String words) throws IllegalAccessException {
    Object[] arguments = Arrays.stream(method.getParameterTypes()).map(type -> sampleOf(type, method)).toArray();
    arguments[at] = slip;
    String call = method.getName() + Arrays.deepToString(arguments);
    slips++;
    try {
      if (method.invoke(handle, arguments) instanceof QuorumGet read) read.await();
      accepted.add(call);
    } catch (InvocationTargetException | MemDbException thrown) {
      Throwable error = thrown instanceof MemDbException ? thrown : thrown.getCause();
      if (!(error instanceof MemDbException && error.toString().contains(words))) accepted.add(call + ": " + error);
    }
  }

  private static Object sampleOf(Class<?> type, Method method) {
    byte[] bytes = {'k'};
    String name = method.getName();
    if (type == Collection.class) {
      return List.of(name.equals("setManyBytes") ? Map.entry(bytes, bytes) : name.endsWith("Bytes") ? bytes : "k");
    }
    if (type == Map.class) return Map.of("k", name.equals("addMany") ? (Object) 1.0 : "1");
    if (type.isPrimitive()) return 1;
    return Map.<Class<?>, Object>of(byte[].class, bytes, Option[].class, new Option[0], Change.class, Change.keep(),
            Range.class, Range.prefix("k:"), Duration.class, Duration.ofHours(1), Instant.class, Instant.now(),
            Function.class, Function.identity(), IndexQuery.class, Index.of("t", "f").by())
        .getOrDefault(type, "k");
  }

  /** By the handle and the name of the method in Java. */
  private static Map<String, Row> rows() throws IOException {
    Map<String, Row> rows = new HashMap<>();
    for (String line : Files.readAllLines(Path.of("../../test/client/slips.txt"))) {
      if (line.isEmpty() || line.startsWith("#")) continue;
      List<List<String>> fields =
          Arrays.stream(line.split("\\|", -1)).map(one -> List.of(one.trim().split(" "))).toList();
      String[] call = fields.get(0).get(0).split("\\.");
      for (String name : fields.get(3)) {
        rows.put(call[0] + "." + (name.isEmpty() ? call[1] : name), new Row(fields.get(1), fields.get(2)));
      }
    }
    return rows;
  }
}
