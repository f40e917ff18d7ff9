package memdb.client;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;

/** The operations of test/system/conformance/cases.txt on the space with the case's key as its name. */
final class ConformanceSpaces {
  private static final IndexQuery OPEN = Index.of("ticket", "status").by("open");

  private ConformanceSpaces() {}

  static Object call(MemDb db, String operation, String name) {
    Space space = db.space(name);
    return switch (operation) {
      case "space-get" -> space.get("k").orElseThrow();
      case "space-get-many" -> space.getMany(List.of("k")).get(0).value().orElseThrow();
      case "space-set" -> ConformanceCaller.done(() -> space.set("k", "new"));
      case "space-cas" -> space.cas("k", "old", "new");
      case "space-hash-set" -> space.hash("k").set("field", "new");
      case "space-range" -> keysOf(space.range(Range.all()));
      case "space-delete-range" -> space.deleteRange(Range.prefix("ticket:"));
      case "space-changes" -> space.changes("").next().orElseThrow().puts().get(0).key();
      case "space-watch" -> ConformanceCaller.kindsOf(space.watch(""));
      case "space-size" -> space.size().keys();
      case "space-expire" -> space.expire(Duration.ofHours(1));
      case "space-drop" -> space.drop();
      case "spaces" -> keysOf(db.spaces(Range.all()));
      case "query" -> keysOf(space.query(OPEN));
      case "count" -> space.count(OPEN);
      case "enqueue" -> space.enqueue("mails", "{}").orElseThrow().length();
      case "cancel" -> space.cancel("mails", "7");
      case "transaction" -> space.transaction(tx -> {
        tx.get("k");
        tx.enqueue("mails", "{}");
        return tx.add("credit", -10, Bounds.min(0));
      }).sum();
      case "transaction-range" -> space.transaction(tx -> keysOf(tx.range(Range.all())));
      case "transaction-bypass" -> space.transaction(tx -> tx.get("k") + " " + space.get("k"));
      case "work" -> work(db, Job::data);
      case "finish" -> work(db, job -> job.finish(tx -> tx.add("credit", 1)).sum());
      case "once" -> work(db, job -> job.once(space, tx -> "true"));
      default -> throw new IllegalArgumentException("there is no operation " + operation);
    };
  }

  /** What the first job's handler gives, once its worker has stopped. */
  private static String work(MemDb db, Function<Job, Object> handler) {
    CompletableFuture<String> result = new CompletableFuture<>();
    Worker worker = db.worker("mails").onError((error, job) -> result.complete(ConformanceCaller.named((MemDbException) error)))
        .start(job -> result.complete(handler.apply(job).toString()));
    try (worker) {
      return Checks.result(result);
    }
  }

  private static String keysOf(RangeCursor rows) {
    return rows.stream().map(RangeRow::key).collect(Collectors.joining(" "));
  }
}
