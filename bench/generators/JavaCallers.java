import java.util.List;
import java.util.Optional;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import memdb.client.AsyncMemDb;
import memdb.client.FencedLock;
import memdb.client.MemDb;
import memdb.client.Space;
import memdb.client.Transaction;

/**
 * Callers of the Java client. Its arguments are the call and the number of callers. For each number of milliseconds in its
 * input it runs a round, and prints how many calls that has made.
 */
public final class JavaCallers {
  private static final int KEYS = 6000;
  private static final int FILLERS = 64;
  private static final String[] VALUES = {"a".repeat(100), "b".repeat(100)};

  private final MemDb blocking = MemDb.connect(System.getenv("MEMDB_URL"));
  private final AsyncMemDb db = blocking.async();
  private final String[] keys = new String[KEYS];
  private final String[] held = new String[KEYS];
  private final String call;
  private final int callers;

  private JavaCallers(String call, int callers) {
    this.call = call;
    this.callers = callers;
    for (int key = 0; key < KEYS; key++) keys[key] = "%-10s%06d".formatted(call + callers, key);
  }

  public static void main(String[] words) {
    JavaCallers load = new JavaCallers(words[0], Integer.parseInt(words[1]));
    if (load.call.equals("get")) for (String key : load.keys) load.db.set(key, VALUES[0]).join();
    if (load.call.startsWith("space-")) load.fillSpaces();
    for (Scanner input = new Scanner(System.in); input.hasNext(); ) System.out.println(load.run(input.nextLong()));
    System.exit(0);
  }

  private long run(long ms) {
    long endNs = System.nanoTime() + ms * 1_000_000;
    var counts = IntStream.range(0, callers).mapToObj(caller -> new CompletableFuture<Long>()).toList();
    IntStream.range(0, callers).forEach(caller -> {
      if (call.startsWith("space-")) new Thread(() -> blockUntil(endNs, caller, counts.get(caller))).start();
      else callUntil(endNs, caller, 0, counts.get(caller));
    });
    return counts.stream().mapToLong(CompletableFuture::join).sum();
  }

  private void callUntil(long endNs, int caller, long made, CompletableFuture<Long> count) {
    callOn(keyOf(caller)).whenComplete((isRight, error) -> {
      if (error != null) count.completeExceptionally(error);
      else if (!isRight) count.completeExceptionally(new IllegalStateException("a wrong answer"));
      else if (System.nanoTime() < endNs) callUntil(endNs, caller, made + 1, count);
      else count.complete(made + 1);
    });
  }

  /** The calls of a space block, so each caller is a thread. */
  private void blockUntil(long endNs, int caller, CompletableFuture<Long> count) {
    try {
      long made = 0;
      do {
        Space space = blocking.space(keys[keyOf(caller)]);
        if (call.equals("space-transaction")) space.transaction(JavaCallers::transfer);
        else if (!VALUES[0].equals(space.get("name").orElse(null))) throw new IllegalStateException("a wrong answer");
        made++;
      } while (System.nanoTime() < endNs);
      count.complete(made);
    } catch (RuntimeException error) {
      count.completeExceptionally(error);
    }
  }

  private void fillSpaces() {
    ExecutorService threads = Executors.newFixedThreadPool(FILLERS);
    Stream.of(keys).map(blocking::space).map(space -> CompletableFuture.runAsync(() -> {
      if (call.equals("space-get")) space.set("name", VALUES[0]);
      else space.transaction(JavaCallers::transfer);
    }, threads)).toList().forEach(CompletableFuture::join);
    threads.shutdown();
  }

  private static Void transfer(Transaction tx) {
    List<Optional<String>> balances = tx.getMany(List.of("checking", "savings"));
    tx.set("checking", Long.toString(Long.parseLong(balances.get(0).orElse("0")) - 1));
    tx.set("savings", Long.toString(Long.parseLong(balances.get(1).orElse("0")) + 1));
    return null;
  }

  /** Each caller has keys of its own, so that no cas fails. */
  private int keyOf(int caller) {
    return caller + callers * ThreadLocalRandom.current().nextInt(KEYS / callers);
  }

  private CompletableFuture<Boolean> callOn(int key) {
    String expected = held[key];
    held[key] = VALUES[VALUES[0].equals(expected) ? 1 : 0];
    return switch (call) {
      case "set" -> db.set(keys[key], VALUES[0]).thenApply(done -> true);
      case "get" -> db.get(keys[key]).thenApply(value -> VALUES[0].equals(value.orElse(null)));
      case "cas" -> db.cas(keys[key], expected, held[key]);
      case "lock" -> db.lock(keys[key]).thenCompose(FencedLock::closeAsync).thenApply(done -> true);
      default -> throw new IllegalArgumentException(call);
    };
  }
}
