package memdb.client;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The client of a cluster. A program makes one, and all its threads share it. Each call here blocks until its result
 * is there; {@link #async} has the same calls as futures.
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
public final class MemDb implements AutoCloseable {
  private final Engine engine;
  private final Calls calls;
  private final AsyncMemDb async;

  MemDb(Engine engine) {
    this.engine = engine;
    calls = new Calls(engine);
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

  /** {@return the value as text, or nothing where the key has none} Bytes that are not UTF-8 come as U+FFFD. */
  public Optional<String> get(String key, Option... options) {
    return calls.get(Arguments.bytes(key), options).await();
  }

  /** {@return the value, or nothing where the key has none} */
  public Optional<byte[]> getBytes(String key, Option... options) {
    return getBytes(Arguments.bytes(key), options);
  }

  /** As {@link #getBytes(String, Option...)}, for a key of any bytes. */
  public Optional<byte[]> getBytes(byte[] key, Option... options) {
    return calls.getBytes(key, options).await();
  }

  /** {@return what the key holds, with the stamp of that version and when it expires} */
  public Version getVersion(String key, Option... options) {
    return getVersion(Arguments.bytes(key), options);
  }

  /** As {@link #getVersion(String, Option...)}, for a key of any bytes. */
  public Version getVersion(byte[] key, Option... options) {
    return calls.getVersion(key, options).await();
  }

  /** {@return whether the key has a value} */
  public boolean contains(String key, Option... options) {
    return contains(Arguments.bytes(key), options);
  }

  /** As {@link #contains(String, Option...)}, for a key of any bytes. */
  public boolean contains(byte[] key, Option... options) {
    return calls.contains(key, options).await();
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
   * Stores the value under the key. It takes a {@link Consistency}, and {@link Option#ttl} or {@link Option#expiresAt}.
   * A failure of unknown outcome means that the value may have been stored, or may yet be.
   */
  public void set(String key, String value, Option... options) {
    set(Arguments.bytes(key), Arguments.valueBytes(value), options);
  }

  /** As {@link #set(String, String, Option...)}, for a value of any bytes. */
  public void set(String key, byte[] value, Option... options) {
    set(Arguments.bytes(key), value, options);
  }

  /** As {@link #set(String, String, Option...)}, for a key and a value of any bytes. */
  public void set(byte[] key, byte[] value, Option... options) {
    calls.set(key, value, options).await();
  }

  /** Deletes the key. An absent key is no failure. */
  public void delete(String key, Option... options) {
    delete(Arguments.bytes(key), options);
  }

  /** As {@link #delete(String, Option...)}, for a key of any bytes. */
  public void delete(byte[] key, Option... options) {
    calls.delete(key, options).await();
  }

  /**
   * Sets the key if it holds what is expected. The call is linearizable, and the key is a serial key from then on. It
   * takes {@link Option#ttl} or {@link Option#expiresAt}.
   *
   * @param expected the value that the key must have; null where it must have none
   * @param next the new value; null deletes the key
   * @return whether the key was changed; a comparison that fails is no failure
   */
  public boolean cas(String key, String expected, String next, Option... options) {
    return cas(Arguments.bytes(key), Arguments.comparedBytes(expected), Arguments.valueBytes(next), options);
  }

  /** As {@link #cas(String, String, String, Option...)}, with bytes. */
  public boolean cas(byte[] key, byte[] expected, byte[] next, Option... options) {
    return calls.cas(key, expected, next, options).await();
  }

  /** As {@link #cas(String, String, String, Option...)}, and returns what the key held instead, and its stamp. */
  public CasResult compareAndSet(String key, String expected, String next, Option... options) {
    return compareAndSet(Arguments.bytes(key), Arguments.comparedBytes(expected), Arguments.valueBytes(next), options);
  }

  /** As {@link #compareAndSet(String, String, String, Option...)}, with bytes. */
  public CasResult compareAndSet(byte[] key, byte[] expected, byte[] next, Option... options) {
    return calls.compareAndSet(key, expected, next, options).await();
  }

  /**
   * Changes the key in one linearizable step, and returns its previous value. When the answer is lost and others have
   * changed the key since, the failure is {@link ErrorCode#OPERATION_FORGOTTEN}, and {@link #resolve} says that the
   * change was made.
   */
  public ChangeResult change(String key, Change change, Option... options) {
    return change(Arguments.bytes(key), change, options);
  }

  /** As {@link #change(String, Change, Option...)}, for a key of any bytes. */
  public ChangeResult change(byte[] key, Change change, Option... options) {
    return calls.change(key, change, options).await();
  }

  /**
   * Finds out what became of a serial operation of unknown outcome, in this process or another. Ask within 30 seconds.
   *
   * @param operationId the {@link MemDbException#operationId} of its failure
   */
  public Resolution resolve(String operationId, Option... options) {
    return calls.resolve(operationId, options).await();
  }

  /**
   * {@return a result for each key, in their order} If a key fails, so does the call, and
   * {@link MemDbException#results} has the results of all keys.
   */
  public List<KeyResult<String>> getMany(Collection<String> keys, Option... options) {
    return calls.getMany(keys, options).await();
  }

  /** As {@link #getMany}, with bytes. */
  public List<KeyResult<byte[]>> getManyBytes(Collection<byte[]> keys, Option... options) {
    return calls.getManyBytes(keys, options).await();
  }

  /**
   * Stores many values, without atomicity and in no order. It takes the options of {@code set}.
   *
   * @return a result for each entry, in the order of the map; a key that fails makes the call fail
   */
  public List<KeyResult<Void>> setMany(Map<String, String> entries, Option... options) {
    return calls.setMany(entries, options).await();
  }

  /** As {@link #setMany}, with bytes. */
  public List<KeyResult<Void>> setManyBytes(Collection<Map.Entry<byte[], byte[]>> entries, Option... options) {
    return calls.setManyBytes(entries, options).await();
  }

  /**
   * Deletes many keys of any type, without atomicity. It takes the options of {@code delete}.
   *
   * @return a result for each key, in their order; a key that fails makes the call fail, as in {@link #getMany}
   */
  public List<KeyResult<Void>> deleteMany(Collection<String> keys, Option... options) {
    return calls.deleteMany(keys, Arguments::bytes, options).await();
  }

  /** As {@link #deleteMany}, with bytes. */
  public List<KeyResult<Void>> deleteManyBytes(Collection<byte[]> keys, Option... options) {
    return calls.deleteMany(keys, byte[]::clone, options).await();
  }

  /**
   * Deletes the keys of a range, which must have a prefix, a start or an end. It refuses an empty bound, one outside
   * the prefix or with a part of another type than the keys, and a prefix that ends inside a part. It works in steps of
   * up to 1,000 keys, each with its own timeout, and can be repeated after a failure. A key that is written meanwhile
   * may be deleted or may stay.
   *
   * @return the number of deleted keys
   */
  public long deleteRange(Range range, Option... options) {
    return calls.deleteRange(range, options).await();
  }

  /**
   * {@return the keys that begin with the prefix, in no particular order} The empty prefix asks for all. A key that
   * exists throughout the scan is listed once. One that is written or deleted meanwhile may be missing.
   */
  public Cursor<String> keys(String prefix, Option... options) {
    return new Scan<>(engine, Wire.SCAN, Arguments.bytes(prefix), options, Arguments::text);
  }

  /** As {@link #keys}, with bytes. */
  public Cursor<byte[]> keysBytes(byte[] prefix, Option... options) {
    return new Scan<>(engine, Wire.SCAN, prefix, options, key -> key);
  }

  /**
   * {@return the keys of a range in the order of their bytes, with their values} Each is as a quorum {@code get} would
   * find it. A timeout applies to each page.
   */
  public RangeCursor range(Range range, Option... options) {
    return new RangeCursor(engine, range, options);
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

  /** {@return the hash at this key} No request is sent yet. */
  public HashOf<String> hash(String key) {
    return hash(Arguments.bytes(key));
  }

  /** As {@link #hash(String)}, for a key of any bytes. */
  public HashOf<String> hash(byte[] key) {
    return new HashOf<>(calls.hash(key));
  }

  /** {@return the set at this key} No request is sent yet. */
  public SetOf<String> setOf(String key) {
    return setOf(Arguments.bytes(key));
  }

  /** As {@link #setOf(String)}, for a key of any bytes. */
  public SetOf<String> setOf(byte[] key) {
    return new SetOf<>(calls.setOf(key));
  }

  /** {@return the sorted set at this key} No request is sent yet. */
  public SortedSetOf<String> sortedSet(String key) {
    return sortedSet(Arguments.bytes(key));
  }

  /** As {@link #sortedSet(String)}, for a key of any bytes. */
  public SortedSetOf<String> sortedSet(byte[] key) {
    return new SortedSetOf<>(calls.sortedSet(key));
  }

  /** {@return the list at this key} No request is sent yet. */
  public ListOf<String> list(String key) {
    return list(Arguments.bytes(key));
  }

  /** As {@link #list(String)}, for a key of any bytes. */
  public ListOf<String> list(byte[] key) {
    return new ListOf<>(calls.list(key));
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
   * Takes no more calls, ends all watches, releases all locks, waits for the calls in flight, and closes the
   * connections. Each of those calls ends by its time limit at the latest. Callbacks of their futures may still run
   * afterwards. An interrupt ends the waiting, and the client continues closing by itself.
   */
  @Override
  public void close() {
    engine.close();
  }
}
