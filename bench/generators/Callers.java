import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import memdb.client.MemDb;

/**
 * Calls the Java client for java-process.ts, as client-process.ts calls the TypeScript client: each caller has its
 * answer before it asks again. The argument says whether callers are "threads" or chains of "futures". Each line that
 * is read, "prepare OPERATION FILE", "start CALLERS", "count" or "stop", is answered with the operations and wrong
 * values so far.
 */
public final class Callers {
  /** Every so many-th value is compared in full. */
  private static final int COMPARED = 64;

  private final MemDb db = MemDb.connect(System.getenv("MEMDB_BENCH_URL"));
  private final AtomicLong cursor = new AtomicLong();
  private final LongAdder operations = new LongAdder();
  private final LongAdder mismatches = new LongAdder();
  private final List<CompletableFuture<Void>> callers = new ArrayList<>();
  private boolean isSet;
  private String[] keys;
  private String[] values;
  private volatile boolean isRunning;

  public static void main(String[] arguments) throws Exception {
    new Callers().serve(arguments[0].equals("threads"));
  }

  private void serve(boolean usesThreads) throws Exception {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ", 3);
      if (words[0].equals("prepare")) prepare(words[1], Path.of(words[2]));
      if (words[0].equals("start")) start(Integer.parseInt(words[1]), usesThreads);
      if (words[0].equals("stop")) {
        isRunning = false;
        // A caller that has failed ends the program here.
        callers.forEach(CompletableFuture::join);
        callers.clear();
      }
      System.out.println(operations.sum() + " " + mismatches.sum());
    }
  }

  /** Each line of the file is a key, a blank and its value. */
  private void prepare(String operation, Path file) throws Exception {
    List<String> lines = Files.readAllLines(file);
    isSet = operation.equals("set");
    keys = lines.stream().map(line -> line.split(" ")[0]).toArray(String[]::new);
    values = lines.stream().map(line -> line.split(" ")[1]).toArray(String[]::new);
  }

  private void start(int count, boolean usesThreads) {
    isRunning = true;
    for (int caller = 0; caller < count; caller++) {
      CompletableFuture<Void> ended =
          usesThreads ? CompletableFuture.runAsync(this::block, Callers::onThread) : new CompletableFuture<>();
      if (!usesThreads) chain(ended);
      callers.add(ended);
    }
  }

  private void block() {
    while (isRunning) {
      int at = next();
      if (isSet) db.set(keys[at], values[at]);
      else check(at, db.get(keys[at]));
      operations.increment();
    }
  }

  private void chain(CompletableFuture<Void> ended) {
    while (isRunning) {
      int at = next();
      CompletableFuture<Void> call =
          isSet ? db.async().set(keys[at], values[at]) : db.async().get(keys[at]).thenAccept(value -> check(at, value));
      // A callback of a future that is done already would run inside this call, and the stack would grow.
      if (!call.isDone() || call.isCompletedExceptionally()) {
        call.whenComplete((done, failure) -> {
          operations.increment();
          if (failure == null) chain(ended);
          else ended.completeExceptionally(failure);
        });
        return;
      }
      operations.increment();
    }
    ended.complete(null);
  }

  private int next() {
    return (int) (cursor.getAndIncrement() % keys.length);
  }

  private void check(int at, Optional<String> read) {
    String value = read.orElse("");
    if (value.length() != values[at].length() || at % COMPARED == 0 && !value.equals(values[at])) {
      mismatches.increment();
    }
  }

  private static void onThread(Runnable work) {
    Thread thread = new Thread(work);
    thread.setDaemon(true);
    thread.start();
  }
}
