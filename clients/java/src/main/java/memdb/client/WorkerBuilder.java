package memdb.client;

import java.time.Duration;
import java.util.function.BiConsumer;

/** The settings of a {@link Worker}; {@link MemDb#worker} returns one. None is stored: each worker applies its own. */
public final class WorkerBuilder {
  final Engine engine;
  final String queue;
  int concurrency = 16;
  long timeoutMs = 600_000;
  BiConsumer<Throwable, Job> onError;
  private final byte[] storedQueue;
  private long leaseMs = 30_000;
  private int attempts = 25;
  private long backoffMs = 1000;
  private int perSpace;

  WorkerBuilder(Engine engine, String queue) {
    this.engine = engine;
    this.queue = queue;
    storedQueue = JobCommands.storedQueue(engine, queue);
  }

  /** The most jobs that the worker runs at once. The default is 16. */
  public WorkerBuilder concurrency(int jobs) {
    concurrency = Arguments.within("concurrency", jobs, 1, 100_000);
    return this;
  }

  /** If the worker dies, its jobs run again after this time, from 100 ms to a day. The default is 30 seconds. */
  public WorkerBuilder lease(Duration lease) {
    leaseMs = Arguments.milliseconds("lease", lease, 100, 86_400_000);
    return this;
  }

  /**
   * After this time a handler is interrupted, and its attempt fails unless it returns within half a lease. The default is
   * ten minutes.
   */
  public WorkerBuilder timeout(Duration timeout) {
    timeoutMs = Arguments.timeoutMs("timeout", timeout);
    return this;
  }

  /** A job is kept as failed after so many attempts. The default is 25, which takes about half a day. */
  public WorkerBuilder attempts(int count) {
    attempts = Arguments.within("attempts", count, 1, 1_000_000);
    return this;
  }

  /** The pause after the first failed attempt, by default a second. It doubles with each, up to an hour. */
  public WorkerBuilder backoff(Duration pause) {
    backoffMs = Arguments.milliseconds("backoff", pause, 0, 3_600_000);
    return this;
  }

  /** The most jobs of one space that run at once, in all workers together. By default there is no limit. */
  public WorkerBuilder perSpace(int jobs) {
    perSpace = Arguments.within("perSpace", jobs, 1, Integer.MAX_VALUE);
    return this;
  }

  /**
   * Gets the error of each failed attempt, and with a null job those of the worker's own requests. By default they go to
   * the {@code System.Logger} named {@code memdb.client}.
   */
  public WorkerBuilder onError(BiConsumer<Throwable, Job> listener) {
    onError = Arguments.given("listener", listener);
    return this;
  }

  /** Starts the worker. */
  public Worker start(Job.Handler handler) {
    return new Worker(this, new Leases(storedQueue, leaseMs, attempts, backoffMs, perSpace),
        Arguments.given("handler", handler)).start();
  }
}
