package memdb.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Calls the operations of test/system/conformance/cases.txt for test/system/java/java-caller.ts. A line that it reads
 * has a number,
 * and either an operation with its key, URL, count of nodes, time limit, the setting that is off and the wait for a
 * silent node, or the word "close".
 */
final class ConformanceCaller {
  private static final Map<String, MemDb> CLIENTS = new ConcurrentHashMap<>();

  private ConformanceCaller() {}

  public static void main(String[] arguments) throws IOException {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split("\t", -1);
      Checks.beside(() -> answer(words))
          .whenComplete((answer, crash) -> System.out.println(words[0] + "\t" + (crash == null ? answer : crash)));
    }
  }

  private static String answer(String[] words) {
    if (words[1].equals("close")) {
      CLIENTS.remove(words[0]).close();
      return "closed";
    }
    Duration timeout = Duration.ofMillis(Long.parseLong(words[5]));
    MemDb db = MemDb.builder(words[3]).timeout(timeout).connectTimeout(Checks.PATIENCE)
        .silentAfter(Duration.ofMillis(Long.parseLong(words[7])))
        .repeatWrites(!words[6].equals("repeatWrites")).waitForMajority(!words[6].equals("waitForMajority")).connect();
    CLIENTS.put(words[0], db);
    Checks.until("all nodes are connected", () -> db.statistics().connections() == Integer.parseInt(words[4]));
    if (!words[1].contains("+")) return told(() -> call(db, words[1], words[2]));
    List<CompletableFuture<String>> calls = new ArrayList<>();
    for (String operation : words[1].split("\\+")) {
      calls.add(begin(db.async(), operation, words[2], Integer.toString(calls.size() + 1))
          .handle((result, error) -> error == null ? Objects.toString(result, "done") : error.toString()));
    }
    return calls.stream().map(Checks::result).collect(Collectors.joining(", "));
  }

  private static CompletableFuture<?> begin(AsyncMemDb db, String operation, String key, String value) {
    return switch (operation) {
      case "get" -> db.get(key).thenApply(Optional::orElseThrow);
      case "contains" -> db.contains(key);
      case "set" -> db.set(key, value);
      case "delete" -> db.delete(key);
      case "cas" -> db.cas(key, "old", "new");
      case "serial-add" -> db.counter(key).add(1);
      default -> throw new IllegalArgumentException("there is no overlapping operation " + operation);
    };
  }

  private static Object call(MemDb db, String operation, String key) {
    return switch (operation) {
      case "get" -> db.get(key).orElseThrow();
      case "contains" -> db.contains(key);
      case "quorum-get" -> db.quorumGet(key).await().mostUpToDate();
      case "set" -> done(() -> db.set(key, "new"));
      case "delete" -> done(() -> db.delete(key));
      case "get-many" -> db.getMany(List.of(key)).get(0).value().orElseThrow();
      case "set-many" -> done(db.setMany(Map.of(key, "new")).get(0)::value);
      case "delete-many" -> done(db.deleteMany(List.of(key, key + "2")).get(0)::value);
      case "add" -> done(() -> db.counter(key).addPlain(1));
      case "counter-get" -> db.counter(key).get();
      case "serial-set" -> done(() -> db.set(key, "new", Consistency.SERIAL));
      case "cas" -> db.cas(key, "old", "new");
      case "change" -> db.change(key, Change.set("new")).before().orElseThrow();
      case "serial-add" -> db.counter(key).add(1);
      case "cas-and-resolve" -> resolved(db, "cas", key);
      case "serial-add-and-resolve" -> resolved(db, "serial-add", key);
      case "keys" -> db.keys("").stream().collect(Collectors.joining(" "));
      case "watch" -> kindsOf(db.watch(key));
      default -> ConformanceSpaces.call(db, operation, key);
    };
  }

  private static Object resolved(MemDb db, String operation, String key) {
    try {
      return call(db, operation, key);
    } catch (MemDbException error) {
      return word(db.resolve(error.operationId().orElseThrow()));
    }
  }

  /** Those of the first three events. */
  static String kindsOf(Cursor<WatchEvent> watch) {
    return watch.stream().limit(3).map(event -> word(event.kind())).collect(Collectors.joining(" "));
  }

  static String done(Runnable call) {
    call.run();
    return "done";
  }

  private static String told(Supplier<Object> call) {
    try {
      return call.get().toString();
    } catch (MemDbException error) {
      return named(error);
    }
  }

  static String named(MemDbException error) {
    return word(error.code()) + " " + word(error.outcome()) + (error.operationId().isPresent() ? " id" : "");
  }

  private static String word(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
