import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import memdb.client.Index;
import memdb.client.Job;
import memdb.client.Keys;
import memdb.client.MemDb;
import memdb.client.Range;
import memdb.client.RangeRow;

/** A Java service beside the help desk: a worker for its payments, and a report. README.md says how to run it. */
public class Books {
  private static final Index TICKETS_BY_STATUS = Index.of("ticket", "status", "openedAt");
  private static final Index TRANSFERS_BY_STATE = Index.of("transfer", "state");

  public static void main(String[] arguments) {
    String role = arguments.length == 1 && System.getenv("MEMDB_URL") != null ? arguments[0] : "";
    if (!role.equals("work") && !role.equals("report")) {
      System.err.println("usage: MEMDB_URL=... java -cp memdb-client.jar Books.java work|report");
      System.exit(2);
    }
    MemDb db = MemDb.connect(System.getenv("MEMDB_URL"));
    // It lets the running jobs finish.
    Runtime.getRuntime().addShutdownHook(new Thread(db::close));
    if (role.equals("report")) {
      report(db);
    } else {
      db.work("payments", job -> pay(db, job));
      System.out.println("ready");
    }
  }

  /** The credit has left the job's tenant already. It reaches the other one, or comes back. */
  private static void pay(MemDb db, Job job) {
    String to = field(job.data(), "to");
    long amount = Long.parseLong(field(job.data(), "amount"));
    boolean isPaid = Boolean.parseBoolean(job.once(db.space(Keys.of("tenant", textOf(to))), tx -> {
      if (tx.get("name").isEmpty()) return "false";
      tx.add("credit", amount);
      return "true";
    }));
    job.finish(tx -> {
      if (!isPaid) tx.add("credit", amount);
      String transfer = "{\"to\":" + to + ",\"amount\":" + amount + ",\"state\":\"" + (isPaid ? "paid" : "refunded") + "\"}";
      tx.set(Keys.of("transfer", textOf(field(job.data(), "id"))), transfer);
      return null;
    });
  }

  /** Each line is from one moment. It names a tenant as its key does, so no name can break a line. */
  private static void report(MemDb db) {
    String prefix = Keys.prefix("tenant");
    for (RangeRow tenant : db.spaces(Range.prefix(prefix))) {
      // A payment to an unknown tenant leaves a space with only its receipt.
      db.space(tenant.key())
          .transaction(tx -> tx.get("credit").map(credit -> "credit " + credit
              + ", open tickets " + tx.count(TICKETS_BY_STATUS.by("open"))
              + ", pending transfers " + tx.count(TRANSFERS_BY_STATE.by("pending"))))
          .ifPresent(books -> System.out.println(tenant.key().substring(prefix.length()) + ": " + books));
    }
  }

  // A real service has a JSON library for the next two.

  /** The JSON of a text or a whole number in a flat object. */
  private static String field(String json, String name) {
    Matcher member = Pattern.compile("\"(\\w+)\":(\"(?:[^\"\\\\]|\\\\.)*+\"|\\d+)").matcher(json);
    while (member.find()) {
      if (member.group(1).equals(name)) return member.group(2);
    }
    throw new IllegalArgumentException("The job has no " + name + ".");
  }

  private static String textOf(String json) {
    Map<String, String> named = Map.of("b", "\b", "f", "\f", "n", "\n", "r", "\r", "t", "\t");
    return Pattern.compile("\\\\(u(....)|.)").matcher(json.substring(1, json.length() - 1)).replaceAll(escape ->
        Matcher.quoteReplacement(escape.group(2) == null
            ? named.getOrDefault(escape.group(1), escape.group(1))
            : Character.toString(Integer.parseInt(escape.group(2), 16))));
  }
}
