package memdb.client;

import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The client of a cluster. A program makes one, and all its threads share it. Each call here blocks until its result
 * is there; {@link #async} has the calls on the main store as futures.
 *
 * <pre>{@code
 * try (MemDb db = MemDb.connect("memdb://app:SECRET@10.0.0.1:10000,10.0.0.2:10000/")) {
 *   db.set("user:1", "Ada");
 *   Optional<String> name = db.get("user:1");
 * }
 * }</pre>
 *
 * <p>Every failure is a {@link MemDbException}, whose outcome says what became of the operation. The client retries
 * within the time limit, and only where that is safe: a write may be sent several times, and has its effect once. A call
 * whose key has no majority waits for one until its time limit.
 *
 * <p>An interrupt ends a call with {@link ErrorCode#ABORTED}, and the interrupt flag stays set. Arrays that are
 * passed are copied before the call begins. Every call that asks a node takes {@link Option#timeout}.
 */
public final class MemDb extends Keyspace implements AutoCloseable {
  private final Engine engine;
  private final Calls calls;
  private final AsyncMemDb async;

  MemDb(Engine engine) {
    this(new Calls(engine));
  }

  private MemDb(Calls calls) {
    super(calls);
    this.calls = calls;
    engine = calls.engine;
    async = new AsyncMemDb(calls);
  }

  /**
   * Connects to a cluster. One of the hosts has to answer, and the client learns the other nodes from it.
   *
   * @param url {@code memdb://KEYID:SECRET@host:port,host:port/?timeout=2000&consistency=quorum&tls=true&ca=FILE}
   * @throws MemDbException {@code BAD_REQUEST} for an invalid URL, {@code AUTHENTICATION_FAILED} or {@code TLS_FAILED}
   *     if the nodes refuse the client, {@code UNAVAILABLE} if none answered in 5 seconds
   */
  public static MemDb connect(String url) {
    return builder(url).connect();
  }

  /** Returns a builder, for settings that the URL does not have. */
  public static ClientBuilder builder(String url) {
    return new ClientBuilder(url);
  }

  /** {@return the calls of this client as futures} */
  public AsyncMemDb async() {
    return async;
  }

  /** {@return the space of this name} No request is sent yet, and it needs no closing. */
  public Space space(String name) {
    return space(Arguments.bytes(name));
  }

  /** As {@link #space(String)}, for a name of any bytes. */
  public Space space(byte[] name) {
    return new Space(new SpaceCalls(new Root(engine, Arguments.key(calls.stored(name)).clone())));
  }

  /** {@return the spaces in a range, as rows whose keys are their names} It has to read and skip all other keys there. */
  public RangeCursor spaces(Range range, Option... options) {
    if (Arguments.given("range", range).delimiter.length != 0) {
      throw Failures.badArgument("A listing of spaces takes no delimiter.");
    }
    return new RangeCursor(engine, range.withoutValues(), options).onlySpaces();
  }

  /** Starts a worker for the jobs of a queue, with the default settings. */
  public Worker work(String queue, Job.Handler handler) {
    return worker(queue).start(handler);
  }

  /** Returns a builder, for a worker with other settings. */
  public WorkerBuilder worker(String queue) {
    return new WorkerBuilder(engine, queue);
  }

  /**
   * Prepares a read that returns each replica's version of the key, and the newest one. Nothing is sent until a method
   * of the result is called. It takes {@link Option#replies}.
   */
  public QuorumGet quorumGet(String key, Option... options) {
    return quorumGet(Arguments.bytes(key), options);
  }

  /** As {@link #quorumGet(String, Option...)}, for a key of any bytes. */
  public QuorumGet quorumGet(byte[] key, Option... options) {
    return new QuorumGet(calls, key, options);
  }

  /**
   * Finds out what became of a serial operation of unknown outcome, in this process or another. Ask within 30 seconds.
   *
   * @param operationId the {@link MemDbException#operationId} of its failure
   */
  public Resolution resolve(String operationId, Option... options) {
    return calls.resolve(operationId, options).await();
  }

  /** {@return the counter of this name} No request is sent yet. */
  public Counter counter(String name) {
    return counter(Arguments.bytes(name));
  }

  /** As {@link #counter(String)}, for a name of any bytes. */
  public Counter counter(byte[] name) {
    return new Counter(calls, name);
  }

  /**
   * {@return the counter of this name, as a handle whose adds expire, or whose calls have a consistency}
   *
   * @param option {@link Option#expiresAt}; {@link Option#ttl}, which counts from each add and is rounded up by at
   *     most a sixteenth or a second; or a {@link Consistency} for the calls that name none. A handle at
   *     {@link Consistency#SERIAL} refuses plain adds, and one at another level refuses {@link Counter#add}
   */
  public Counter counter(String name, Option option) {
    return counter(Arguments.bytes(name), option);
  }

  /** As {@link #counter(String, Option)}, for a name of any bytes. */
  public Counter counter(byte[] name, Option option) {
    return new Counter(calls, name, option);
  }

  /** As {@link #counter(String, Option)}, with an expiry and a consistency. */
  public Counter counter(String name, Option expiry, Consistency consistency) {
    return counter(Arguments.bytes(name), expiry, consistency);
  }

  /** As {@link #counter(String, Option, Consistency)}, for a name of any bytes. */
  public Counter counter(byte[] name, Option expiry, Consistency consistency) {
    return new Counter(calls, name, expiry, consistency);
  }

  /**
   * Waits for a lock, behind those who asked earlier. It is stored in the key of that name, and is not reentrant. The
   * call takes {@link Option#lease}. Without {@link Option#timeout} it also waits for a cluster that is down.
   */
  public FencedLock lock(String name, Option... options) {
    return lock(Arguments.bytes(name), options);
  }

  /** As {@link #lock(String, Option...)}, for a name of any bytes. */
  public FencedLock lock(byte[] name, Option... options) {
    return calls.lock(name, options).await();
  }

  /**
   * As {@link #lock(String, Option...)}, but returns nothing if another has the lock. If that holder seems dead, the
   * call waits until it has renewed its lease or is removed.
   */
  public Optional<FencedLock> tryLock(String name, Option... options) {
    return tryLock(Arguments.bytes(name), options);
  }

  /** As {@link #tryLock(String, Option...)}, for a name of any bytes. */
  public Optional<FencedLock> tryLock(byte[] name, Option... options) {
    return calls.tryLock(name, options).await();
  }

  /**
   * Returns true for only one of the programs that ask in each period, so that a scheduled job runs once however many
   * machines start it. The period is from a second to 366 days.
   */
  public boolean claimPeriod(String name, Duration period, Option... options) {
    return claimPeriod(Arguments.bytes(name), period, options);
  }

  /** As {@link #claimPeriod(String, Duration, Option...)}, for a name of any bytes. */
  public boolean claimPeriod(byte[] name, Duration period, Option... options) {
    return calls.claimPeriod(name, period, options).await();
  }

  /** {@return the names of the counters that begin with the prefix, and that a majority of their replicas knows} */
  public Cursor<String> counters(String prefix, Option... options) {
    return new Scan<>(engine, Wire.COUNTER_SCAN, Arguments.bytes(prefix), options, Arguments::text);
  }

  /** As {@link #counters}, with bytes. */
  public Cursor<byte[]> countersBytes(byte[] prefix, Option... options) {
    return new Scan<>(engine, Wire.COUNTER_SCAN, prefix, options, name -> name);
  }

  /**
   * Reports every change to the keys with the prefix. Several changes of a key may arrive as the last one only. The
   * watch starts when its first event is requested. It begins with a gap and all existing keys, unless
   * {@link Option#from} or {@link Option#fromNow} is given.
   */
  public Watch watch(String prefix, Option... options) {
    return watch(Arguments.bytes(prefix), options);
  }

  /** As {@link #watch(String, Option...)}, for a prefix of any bytes. */
  public Watch watch(byte[] prefix, Option... options) {
    return new Watch(engine, false, prefix, options).placed();
  }

  /** As {@link #watch(String, Option...)}, for counters. The value of a put is the sum in decimal digits. */
  public Watch watchCounters(String prefix, Option... options) {
    return watchCounters(Arguments.bytes(prefix), options);
  }

  /** As {@link #watchCounters(String, Option...)}, for a prefix of any bytes. */
  public Watch watchCounters(byte[] prefix, Option... options) {
    return new Watch(engine, true, prefix, options).placed();
  }

  /** {@return the session's logical time, which grows until a reset} {@link ClientBuilder#token} continues it. */
  public long token() {
    return engine.loop.get(() -> engine.session.counter);
  }

  /** {@return the nodes of the cluster, as the client last learned them} */
  public Topology topology() {
    return engine.loop.get(() -> engine.connections.topology);
  }

  /** {@return the zones whose nodes get requests first: the one that was named, or else those that are nearest} */
  public List<String> nearestZones() {
    return engine.loop.get(engine.connections.zones::nearest);
  }

  /** {@return totals since the client was made, and its current load} */
  public Statistics statistics() {
    return engine.statistics();
  }

  /**
   * Closes the workers. It then takes no more calls, ends all watches, releases all locks, waits for the calls in flight,
   * and closes the connections. Each of those calls ends by its time limit at the latest. Callbacks of their futures may
   * still run afterwards. A transaction that has not begun its commit fails. An interrupt ends the waiting, and the client
   * continues closing by itself.
   */
  @Override
  public void close() {
    engine.close();
  }
}
