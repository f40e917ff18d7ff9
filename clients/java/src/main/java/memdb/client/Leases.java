package memdb.client;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.List;

/** The requests by which a worker takes, keeps and ends the jobs of one queue. They block, and throw MemDbException. */
record Leases(byte[] queue, long leaseMs, int attempts, long backoffMs, int perSpace) {
  private static final int PATIENCE_MS_MAX = 10_000;
  private static final int ERROR_LENGTH_MAX = 2048;

  /** A job as a take has returned it. Its key is empty for none. */
  record Lease(long token, byte[] id, long attempt, long firstDueMs, String key, String data) {
    List<byte[]> words() {
      return Words.of(id, token);
    }
  }

  /** It waits for no majority, since the spaces that have none must not use up the room for all others. */
  List<Lease> take(Root root, int most) {
    List<byte[]> take = Words.of("memdb.take", queue, most, leaseMs, perSpace, attempts, backoffMs);
    Replies replies = root.execute(List.of(take), timeoutMs(root), false);
    // A retry may get only the token.
    Long token = replies.read(0, reply -> reply.isInteger() ? reply.integer() : null);
    if (token != null) replies = root.query(List.of(Words.of("memdb.taken", queue, token)), timeoutMs(root));
    return replies.read(0, Leases::taken);
  }

  /** Returns the indexes of the leases that are lost. */
  List<Long> renew(Root root, List<Lease> leases) {
    return send(root, "memdb.renew", queue, leaseMs, wordsOf(leases)).read(0, reply -> reply.list(Resp::integer));
  }

  /** Returns false if the lease is lost. */
  boolean complete(Root root, Lease lease) {
    return send(root, "memdb.done", queue, lease.words()).read(0, reply -> reply.list(Resp::integer)).isEmpty();
  }

  /** The attempts do not count. */
  void giveBack(Root root, List<Lease> leases, long pauseMs) {
    send(root, "memdb.release", queue, pauseMs, wordsOf(leases)).read(0, reply -> null);
  }

  /** The job keeps the error's message and stack. */
  void fail(Root root, Lease lease, Throwable error, boolean isFinal) {
    StringWriter trace = new StringWriter();
    error.printStackTrace(new PrintWriter(trace));
    String text = trace.toString().substring(0, Math.min(trace.getBuffer().length(), ERROR_LENGTH_MAX));
    send(root, "memdb.fail", queue, isFinal ? 0 : attempts, backoffMs, text, lease.words()).read(0, reply -> null);
  }

  private Replies send(Root root, Object... command) {
    return root.execute(List.of(Words.of(command)), timeoutMs(root));
  }

  /** A request that is given up costs its jobs an attempt, so each is patient. */
  private long timeoutMs(Root root) {
    return Math.max(root.engine.settings.timeoutMs(), Math.min(PATIENCE_MS_MAX, leaseMs / 3));
  }

  private static List<List<byte[]>> wordsOf(List<Lease> leases) {
    return leases.stream().map(Lease::words).toList();
  }

  private static List<Lease> taken(Resp reply) {
    List<Lease> leases = new ArrayList<>();
    long items = reply.length();
    long token = items > 0 ? reply.integer() : 0;
    for (; items > 5; items -= 5) {
      leases.add(new Lease(token, reply.bytes(), reply.integer(), reply.integer(), reply.text(), reply.text()));
    }
    return leases;
  }
}
