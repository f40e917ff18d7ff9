package memdb.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;

/**
 * Runs the jobs of one queue, from all spaces; {@link MemDb#work} starts one. Each handler has a thread of its own, which
 * is virtual from Java 21 on. A worker keeps the program running until it, or its client, is closed.
 */
public final class Worker implements AutoCloseable {
  private static final Duration GRACE = Duration.ofSeconds(10);
  /** A stopping worker waits this long for the handlers that it has interrupted. */
  private static final int ABORTING_MS = 1000;
  /** A job whose writes found no room runs again after this time. */
  private static final int POSTPONED_MS = 30_000;
  private static final int TICK_MS_MAX = 1000;
  /** An outage would fail each request, so the worker's own errors with one code are reported this far apart. */
  private static final int SAME_ERROR_MS = 60_000;

  /** A job that this worker has leased, and whose handler has not ended. */
  private static final class Running {
    final Job job;
    final long beganMs = nowMs();
    final Threads.Stopper stopper = new Threads.Stopper();
    /** When the last request was sent that has begun or renewed its lease. */
    volatile long leasedMs;
    volatile boolean isRenewing;
    volatile boolean isLost;

    Running(Job job, long leasedMs) {
      this.job = job;
      this.leasedMs = leasedMs;
    }
  }

  final Leases leases;
  /** A node ends the earlier poll with the same number. */
  final int number;
  private final Engine engine;
  private final Job.Handler handler;
  private final String queue;
  private final int concurrency;
  private final long timeoutMs;
  private final BiConsumer<Throwable, Job> onError;
  /** Invariant: <b>its running jobs, those that it is taking, and these permits are at most the concurrency</b>. */
  private final Semaphore room;
  /** Whoever removes a job ends its attempt. */
  private final Set<Running> running = ConcurrentHashMap.newKeySet();
  /** The running jobs, the polls and the requests, for which a stop waits. */
  private final AtomicInteger open = new AtomicInteger();
  private final Map<Integer, OfferPoll> polls = new ConcurrentHashMap<>();
  private final Map<ErrorCode, Long> reportedMs = new ConcurrentHashMap<>();
  /** When a stopping worker interrupts its handlers; null unless it stops. */
  private final AtomicReference<Long> abortsAtMs = new AtomicReference<>();
  private final CompletableFuture<Void> stopped = new CompletableFuture<>();
  private final Thread keeper = new Thread(this::keep, "memdb-worker");
  private volatile boolean hasAborted;

  Worker(WorkerBuilder settings, Leases leases, Job.Handler handler) {
    this.leases = leases;
    this.handler = handler;
    engine = settings.engine;
    queue = settings.queue;
    concurrency = settings.concurrency;
    timeoutMs = settings.timeoutMs;
    onError = settings.onError == null ? this::log : settings.onError;
    room = new Semaphore(concurrency, true);
    number = engine.random.nextInt();
  }

  /**
   * Takes no further jobs, and waits for the running ones. After {@code grace} it interrupts them, and gives back those
   * that do not succeed within a second; their attempts do not count. A further call only waits for the first.
   */
  public void stop(Duration grace) {
    beginStop(grace);
    Engine.await(stopped);
  }

  /** As {@link #stop}, with ten seconds. */
  @Override
  public void close() {
    stop(GRACE);
  }

  /** Stops the workers of a client, all at once. */
  static void closeAll(Collection<Worker> workers) {
    workers.forEach(worker -> worker.beginStop(GRACE));
    workers.forEach(Worker::close);
  }

  Worker start() {
    if (!engine.loop.get(() -> !engine.isClosing && engine.workers.add(this))) throw Failures.closed().here();
    keeper.setDaemon(false);
    keeper.start();
    return this;
  }

  int room() {
    return room.availablePermits();
  }

  int shareOfNode() {
    return 1 + (concurrency - 1) / Math.max(1, polls.size());
  }

  /** Takes room for up to so many jobs, unless another poll waits for some, and returns for how many. */
  int reserve(int most) throws InterruptedException {
    int jobs = Math.min(most, room());
    return jobs != 0 && room.tryAcquire(jobs, 0, TimeUnit.MILLISECONDS) ? jobs : 0;
  }

  /** As {@link #reserve}, but waits its turn for at least one. */
  int awaitRoom(int most) throws InterruptedException {
    room.acquire();
    int more = Math.min(most - 1, room());
    return room.tryAcquire(more) ? 1 + more : 1;
  }

  void makeRoom(int jobs) {
    room.release(jobs);
  }

  /** Takes jobs of a space, for which room is reserved. */
  void take(byte[] space, int most) {
    Root root = new Root(engine, space);
    request(() -> {
      long sentMs = nowMs();
      int begun = 0;
      try {
        List<Leases.Lease> taken = leases.take(root, most);
        if (abortsAtMs.get() != null || nowMs() - sentMs >= leases.leaseMs()) {
          if (!taken.isEmpty()) leases.giveBack(root, taken, 0);
          return;
        }
        begun = taken.size();
        for (Leases.Lease lease : taken) begin(new Running(new Job(root, leases.queue(), lease), sentMs));
      } finally {
        makeRoom(Math.max(0, most - begun));
      }
    });
  }

  /** For an error of the worker's own. */
  void report(MemDbException error) {
    Long lastMs = reportedMs.get(error.code());
    if (lastMs != null && nowMs() - lastMs < SAME_ERROR_MS) return;
    reportedMs.put(error.code(), nowMs());
    report(error, null);
  }

  private void beginStop(Duration grace) {
    abortsAtMs.compareAndSet(null, nowMs() + Arguments.milliseconds("grace", grace, 0, Integer.MAX_VALUE));
    LockSupport.unpark(keeper);
  }

  private void begin(Running one) {
    open.incrementAndGet();
    running.add(one);
    Threads.start(() -> {
      AtomicReference<Throwable> thrown = new AtomicReference<>();
      one.stopper.run(() -> {
        try {
          handler.run(one.job);
        } catch (Exception | Error error) {
          thrown.set(error);
        }
      });
      if (running.remove(one)) runCounted(() -> end(one, thrown.get()));
    });
  }

  /** {@code error} is null if the handler has returned. */
  private void end(Running one, Throwable error) {
    makeRoom(1);
    Job job = one.job;
    Root root = job.space().root;
    ErrorCode code = error instanceof MemDbException failure ? failure.code() : null;
    boolean isAborted = hasAborted;
    if (error != null && !isAborted) report(error, job);
    if (job.isFinished) return;
    if (error == null) {
      if (leases.complete(root, job.lease) || one.isLost) return;
      report(new MemDbException(ErrorCode.LEASE_LOST,
          "This attempt has lost its lease. The job runs again, unless it was deleted."), job);
    } else if (isAborted || code == ErrorCode.MEMORY_FULL || code == ErrorCode.STORAGE_FULL) {
      leases.giveBack(root, List.of(job.lease), isAborted ? 0 : POSTPONED_MS);
    } else {
      leases.fail(root, job.lease, error, code == ErrorCode.TOO_LATE);
    }
  }

  /** Ends an attempt whose handler is still running. */
  private void giveUp(Running one, ErrorCode code, String message) {
    if (running.remove(one)) Threads.start(() -> runCounted(() -> end(one, new MemDbException(code, message))));
  }

  /** The work of the worker's own thread: it follows the nodes, renews the leases, and carries out a stop. */
  private void keep() {
    long tickMs = Math.max(1, Math.min(TICK_MS_MAX, Math.min(leases.leaseMs() / 6, timeoutMs / 4)));
    for (;;) {
      Long abortsAt = abortsAtMs.get();
      followNodes(abortsAt == null ? engine.loop.get(() -> engine.connections.topology).nodes() : List.of());
      long overMs = abortsAt == null ? Long.MIN_VALUE : nowMs() - abortsAt;
      // The jobs of a request that is not answered by then run again when their leases have ended.
      if (abortsAt != null && (open.get() == 0 || overMs >= ABORTING_MS + engine.settings.timeoutMs())) break;
      hasAborted = overMs >= 0;
      for (Running one : running) {
        if (hasAborted) one.stopper.stop();
        if (overMs >= ABORTING_MS) giveUp(one, ErrorCode.ABORTED, "The worker is stopping.");
      }
      checkLeases();
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(abortsAt == null ? tickMs : Math.min(tickMs, ABORTING_MS / 10)));
      // Parking would return at once while the flag is set.
      Thread.interrupted();
    }
    engine.loop.run(() -> engine.workers.remove(this));
    stopped.complete(null);
  }

  private void followNodes(List<Topology.Member> members) {
    Set<Integer> nodes = members.stream().map(Topology.Member::number).collect(Collectors.toSet());
    for (int node : List.copyOf(polls.keySet())) {
      if (!nodes.contains(node)) polls.remove(node).stopper.stop();
    }
    for (int node : nodes) {
      if (polls.containsKey(node)) continue;
      polls.put(node, new OfferPoll(this, engine, node));
      request(polls.get(node)::run);
    }
  }

  private void checkLeases() {
    long nowMs = nowMs();
    Map<String, List<Running>> due = new HashMap<>();
    for (Running one : running) {
      long overMs = nowMs - one.beganMs - timeoutMs;
      long ageMs = nowMs - one.leasedMs;
      // An interrupt would leave the outcome of its commit unknown.
      boolean isLost = (one.isLost || ageMs >= leases.leaseMs()) && !one.job.isFinishing && !one.job.isFinished;
      if (overMs >= 0 || isLost) one.stopper.stop();
      if (overMs >= leases.leaseMs() / 2) {
        giveUp(one, ErrorCode.TIMEOUT, "The job has run for over " + timeoutMs + " ms, which is the worker's timeout.");
      } else if (overMs < 0 && ageMs >= leases.leaseMs() / 3 && !one.isRenewing && !one.isLost && !one.job.isFinished) {
        one.isRenewing = true;
        due.computeIfAbsent(one.job.space().root.id, space -> new ArrayList<>()).add(one);
      }
    }
    due.values().forEach(jobs -> request(() -> renew(jobs, nowMs)));
  }

  private void renew(List<Running> jobs, long sentMs) {
    try {
      List<Long> lost = leases.renew(jobs.get(0).job.space().root, jobs.stream().map(one -> one.job.lease).toList());
      for (int at = 0; at < jobs.size(); at++) {
        if (lost.contains((long) at)) jobs.get(at).isLost = true;
        else jobs.get(at).leasedMs = sentMs;
      }
      if (!lost.isEmpty()) LockSupport.unpark(keeper);
    } finally {
      jobs.forEach(one -> one.isRenewing = false);
    }
  }

  private void request(Runnable work) {
    open.incrementAndGet();
    Threads.start(() -> runCounted(work));
  }

  /** Runs work that {@link #open} has counted. A job whose request fails runs again when its lease has ended. */
  private void runCounted(Runnable work) {
    try {
      work.run();
    } catch (MemDbException error) {
      report(error);
    } finally {
      if (open.decrementAndGet() == 0) LockSupport.unpark(keeper);
    }
  }

  /** A listener that fails must not stop the worker. */
  private void report(Throwable error, Job job) {
    try {
      onError.accept(error, job);
    } catch (RuntimeException | Error thrown) {
      log(error, job);
      log(thrown, job);
    }
  }

  private void log(Throwable error, Job job) {
    String subject = job == null ? "a request of the worker" : job.toString();
    System.getLogger("memdb.client")
        .log(System.Logger.Level.ERROR, "In the queue \"" + queue + "\", " + subject + " has failed.", error);
  }

  /** Leases run on while the program is frozen, so this is not the clock of the loop. */
  private static long nowMs() {
    return System.nanoTime() / 1_000_000;
  }
}
