package memdb.client;

import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * One call of {@link Space#transaction} (docs/design/transactions-and-locks.md#transactions).
 *
 * <p>Invariant: <b>the function runs again only if its last run is sure to have written nothing</b>.
 */
final class TransactionCall {
  /**
   * The longest pause after each conflict, in runs. It first grows, so that few of many rivals are awake. It then shrinks,
   * so that those are mostly the calls which have lost most often.
   */
  private static final int[] PAUSE_RUNS = {1, 4, 16, 64, 16, 4, 1};
  private static final int PAUSE_MAX_MS = 500;
  /** A transaction that runs again keeps its turn for at most this long. Its function may be waiting for a later one. */
  private static final int TURN_MS_MAX = 250;
  /** The transaction whose function is running on a thread. */
  private static final ThreadLocal<TransactionCall> RUNNING = new ThreadLocal<>();

  final Root root;
  final Deadline deadline;
  /** The transaction in whose function this one was called; may be null. */
  private final TransactionCall outer = RUNNING.get();
  /**
   * The client's transactions that write the same keys take turns, since all but one would conflict, and the same one
   * could win each time. That only saves work: the guard of a commit keeps it right.
   */
  private Turns.Turn turn;
  private Loop.Timer turnTimer;
  private int conflicts;

  TransactionCall(Root root, long timeoutMs) {
    this.root = root;
    deadline = new Deadline(root.engine, timeoutMs);
  }

  /** Throws MemDbException if a transaction's function makes this call, and could not undo or guard it. */
  static void checkCall(Root root, boolean isWrite) {
    for (TransactionCall call = RUNNING.get(); call != null; call = call.outer) {
      if (call.root.engine != root.engine) continue;
      if (call.root.id.equals(root.id)) {
        throw Failures.badArgument("A transaction's function has called its own space, which is no part of the transaction."
            + " Use tx, as in tx.get, tx.set and tx.range, or make the call before or after the transaction.");
      }
      if (isWrite) {
        throw Failures.badArgument("A transaction's function has written to another space. That write would stay if the"
            + " transaction fails, and be made again if it runs again. Make it after the transaction.");
      }
    }
  }

  <T> T run(Function<Transaction, T> work) {
    try {
      for (boolean hasWritten = false, wantsPin = false; ; ) {
        long leftAtFirstMs = leftMs();
        Transaction tx = new Transaction(this, wantsPin);
        T result = runOnce(work, tx);
        boolean hasConflict = tx.reads.hasConflict;
        if (!hasConflict && tx.writes.isEmpty()) return result;
        if (!hasConflict) checkCall(root, true);
        boolean isOutdated = !hasConflict && takeTurn(tx);
        if (!hasConflict && !isOutdated && commit(tx)) return result;
        limitTurn();
        boolean hadPin = wantsPin;
        hasWritten |= !tx.writes.isEmpty();
        wantsPin = !hasWritten && root.hasMarks();
        if (isOutdated || (wantsPin && !hadPin)) continue;
        long leftMs = deadline.leftMs();
        long fullMs = PAUSE_RUNS[Math.min(conflicts++, PAUSE_RUNS.length - 1)] * Math.max(1, leftAtFirstMs - leftMs);
        Threads.pause(Math.min(Retry.backoffMs(0, (int) Math.min(fullMs, PAUSE_MAX_MS), PAUSE_MAX_MS), leftMs / 2.0));
      }
    } finally {
      if (turnTimer != null) root.engine.loop.run(turnTimer::stop);
      if (turn != null) turn.release();
    }
  }

  /** Throws MemDbException once the time is over. */
  long leftMs() {
    long leftMs = deadline.leftMs();
    if (leftMs > 0) return leftMs;
    String why = conflicts == 0
        ? "its function, or a read, took too long"
        : "other writes changed the keys that it had read " + (conflicts == 1 ? "once" : conflicts + " times");
    String message = "The transaction did not finish within " + deadline.timeoutMs + " ms: " + why + ". It had no effect.";
    throw new MemDbException(ErrorCode.TIMEOUT, message).here();
  }

  private <T> T runOnce(Function<Transaction, T> work, Transaction tx) {
    RUNNING.set(this);
    try {
      return work.apply(tx);
    } catch (RuntimeException error) {
      // What a run with a conflict returns or throws does not count.
      if (tx.reads.hasConflict) return null;
      throw error;
    } finally {
      RUNNING.set(outer);
      tx.end();
    }
  }

  /** Returns whether it has waited for a transaction that writes a key which this run has read. */
  private boolean takeTurn(Transaction tx) {
    leftMs();
    if (turn != null) return false;
    String space = root.id.length() + " " + root.id;
    Stream<String> contended = tx.writes.keys().stream().filter(key -> tx.reads.hasRead(key) || !tx.writes.isEdited(key));
    turn = root.engine.writersOfKeys.take(contended.sorted().map(space::concat).toList(), deadline);
    return turn.awaited.stream().anyMatch(name -> tx.reads.hasRead(name.substring(space.length())));
  }

  private void limitTurn() {
    if (turn == null || turnTimer != null) return;
    turnTimer = root.engine.loop.timer(turn::release);
    root.engine.loop.run(() -> turnTimer.after(TURN_MS_MAX));
  }

  /** Sends the writes, unless what was read has changed. Returns whether they were committed. */
  private boolean commit(Transaction tx) {
    List<List<byte[]>> commands = tx.reads.guard();
    commands.add(tx.writes.command());
    Replies replies = root.execute(commands, deadline.ofWriteMs());
    return replies.size() != 0 && tx.writes.take(replies);
  }
}
