package memdb.client;

import java.util.HexFormat;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/**
 * One attempt of a job, as its handler gets it. The handler's thread is interrupted when the lease is lost, at the
 * worker's timeout, and when a stopping worker waits no longer. It should then throw, since returning counts as success.
 */
public final class Job {
  /** The work of a {@link Worker}. A job succeeds when it returns, and its attempt fails when it throws. */
  @FunctionalInterface
  public interface Handler {
    /** Runs one attempt. */
    void run(Job job) throws Exception;
  }

  final Leases.Lease lease;
  /** Whether {@link #finish} has committed, and whether it is under way. */
  volatile boolean isFinished;
  volatile boolean isFinishing;
  private final Space space;
  private final byte[] queue;
  /** The spaces in which {@link #once} may have committed. */
  private final Set<String> targets = ConcurrentHashMap.newKeySet();

  Job(Root root, byte[] queue, Leases.Lease lease) {
    space = new Space(new SpaceCalls(root));
    this.queue = queue;
    this.lease = lease;
  }

  /**
   * {@return what is the same in each attempt, and unique among all spaces} Send it along, so that a receiver can ignore
   * repeats.
   */
  public String id() {
    return HexFormat.of().formatHex(lease.id());
  }

  /** {@return the number of this attempt, from 1 on} */
  public long attempt() {
    return lease.attempt();
  }

  /** {@return the key with which it was enqueued} */
  public Optional<String> key() {
    return Optional.of(lease.key()).filter(key -> !key.isEmpty());
  }

  /** {@return its data, as JSON text} */
  public String data() {
    return lease.data();
  }

  /** {@return the space that has the job} */
  public Space space() {
    return space;
  }

  /**
   * Runs a transaction in the job's space whose commit also completes the job. Only one attempt can commit that, so its
   * writes take effect once. Any other fails with {@link ErrorCode#LEASE_LOST}.
   */
  public <T> T finish(Function<Transaction, T> work, Option... options) {
    checkCall("finish", work);
    isFinishing = true;
    try {
      T result = space.transaction(tx -> {
        tx.addCommand(Words.of("memdb.finish", queue, lease.words()), "the end of the job");
        return work.apply(tx);
      }, options);
      isFinished = true;
      return result;
    } finally {
      isFinishing = false;
    }
  }

  /**
   * Runs a transaction in any space that commits once for all attempts of this job. Later attempts get its result, which
   * is JSON text or null. A job can commit once in each space, and only within seven days of when it was first due; then
   * it fails with {@link ErrorCode#TOO_LATE}.
   */
  public String once(Space target, Function<Transaction, String> work, Option... options) {
    checkCall("once", work);
    if (!targets.add(Arguments.given("space", target).root.id)) {
      throw Failures.badArgument("This job has called once in \"" + target.name() + "\" already, and a second call would get"
          + " the first one's result. Make both changes in one call.");
    }
    try {
      String result = target.transaction(tx -> tx.unguarded(Words.of("memdb.receipt", lease.id(), lease.firstDueMs()))
          .read(0, reply -> reply.optional(Resp::text))
          .orElseGet(() -> keep(tx, work.apply(tx))), options);
      return result.isEmpty() ? null : result;
    } catch (RuntimeException error) {
      // A call that may have committed has taken the receipt of this space.
      if (!(error instanceof MemDbException failure && failure.outcome() == Outcome.UNKNOWN)) targets.remove(target.root.id);
      throw error;
    }
  }

  /** Shows the attempt, the id and the space. */
  @Override
  public String toString() {
    return "attempt " + attempt() + " of the job " + id() + " in the space \"" + space.name() + "\"";
  }

  private String keep(Transaction tx, String result) {
    byte[] json = JobCommands.data("result of once", result == null ? "" : result);
    try {
      if (result != null) Json.parse(result);
    } catch (IllegalArgumentException noJson) {
      throw Failures.badArgument("The result of once is JSON, so text needs quotes.");
    }
    tx.addCommand(Words.of("memdb.keep", lease.id(), lease.firstDueMs(), json), "the receipt of the job");
    return Arguments.text(json);
  }

  private void checkCall(String name, Object work) {
    Arguments.given("function", work);
    if (isFinished) throw Failures.badArgument("This job has finished, so it is too late for " + name + ".");
  }
}
