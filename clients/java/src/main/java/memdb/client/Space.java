package memdb.client;

import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Keys that change together; {@link MemDb#space} returns one. An absent space is empty. Each read shows one moment, and
 * a write of one request is atomic. Its calls block, and all threads may share it.
 *
 * <pre>{@code
 * Space acme = db.space("tenant:acme");
 * acme.transaction(tx -> {
 *   tx.add("credit", -10, Bounds.min(0));
 *   tx.enqueue("mails", json);
 *   return null;
 * });
 * }</pre>
 *
 * <p>Calls fail with {@link ErrorCode#WRONG_TYPE} if the name is that of another value, and refuse {@link Consistency#ALL}.
 */
public final class Space extends Keyspace {
  final Root root;
  private final SpaceCalls calls;

  Space(SpaceCalls calls) {
    super(calls);
    this.calls = calls;
    root = calls.root;
  }

  /** {@return the name as text} */
  public String name() {
    return Arguments.text(root.name());
  }

  /**
   * Calls {@code work}, commits its writes in one step, and returns its result. It is strictly serializable: after a
   * conflict {@code work} runs again, and if it throws, nothing is written. The timeout covers all runs.
   *
   * <p>On its own thread, {@code work} can neither call this space beside its {@link Transaction}, nor write another.
   */
  public <T> T transaction(Function<Transaction, T> work, Option... options) {
    Arguments.given("function", work);
    return new TransactionCall(root, calls.admit(timeoutOf("transaction", options), false)).run(work);
  }

  /** {@return the rows that a query selects, all from one moment} A row's value is its JSON text. It builds a missing index. */
  public RangeCursor query(IndexQuery query, Option... options) {
    Arguments.given("query", query);
    return new RangeCursor(calls.engine, SpacePages.of(root, query.range, query, admitMarked("query", options, false)));
  }

  /** {@return the number of rows that a query selects} It takes the same time for any number. */
  public long count(IndexQuery query, Option... options) {
    List<List<byte[]>> count = List.of(Arguments.given("query", query).countCommand());
    long timeoutMs = admitMarked("count", options, false);
    return root.withIndex(query.index, new Deadline(calls.engine, timeoutMs), () ->
        root.query(count, timeoutMs).read(0, Resp::integer));
  }

  /**
   * Stores a job, whose data is JSON. It takes {@link Option#delay} or {@link Option#at}, {@link Option#key}, and
   * {@link Option#replaceWaiting} or {@link Option#skipIfWaiting}. To commit it with data, use {@link Transaction#enqueue}.
   *
   * @return its id, or nothing if it was skipped
   */
  public Optional<String> enqueue(String queue, String json, Option... options) {
    Choices choices = new Choices("enqueue", Choices.ENQUEUE_AND_TIMEOUT, options);
    List<byte[]> command = JobCommands.enqueue(root, queue, json, choices);
    return calls.run(choices, true, reply -> reply.optional(Resp::bytes), command).map(HexFormat.of()::formatHex);
  }

  /** Removes the waiting jobs with this key, and returns their number. One that is running gets no further attempt. */
  public long cancel(String queue, String key, Option... options) {
    return calls.run(timeoutOf("cancel", options), true, Resp::integer, JobCommands.cancel(root, queue, key));
  }

  /**
   * {@return what has changed among the keys with the prefix, in batches that bring a copy to a state which the space had}
   * It takes {@link Option#since}, {@link Option#live} and {@link Option#withoutValues}.
   */
  public Cursor<ChangesBatch> changes(String prefix, Option... options) {
    return changes(Arguments.bytes(prefix), options);
  }

  /** As {@link #changes(String, Option...)}, for a prefix of any bytes. */
  public Cursor<ChangesBatch> changes(byte[] prefix, Option... options) {
    Choices choices = new Choices("changes", Choices.CHANGES, options);
    boolean isLive = choices.has(NamedOption.Name.LIVE);
    return new PagedCursor<>(calls.engine, new SpaceChanges(feedOf(prefix, choices, isLive), choices), isLive);
  }

  /**
   * As {@link MemDb#watch(String, Option...)}, for the keys of this space. The events of a transaction arrive together; see
   * {@link WatchEvent#isWhole}. The client keeps the names of all watched keys in memory.
   */
  public Cursor<WatchEvent> watch(String prefix, Option... options) {
    return watch(Arguments.bytes(prefix), options);
  }

  /** As {@link #watch(String, Option...)}, for a prefix of any bytes. */
  public Cursor<WatchEvent> watch(byte[] prefix, Option... options) {
    Choices choices = new Choices("watch", Choices.WATCH, options);
    return new PagedCursor<>(calls.engine, new SpaceWatch(feedOf(prefix, choices, true), choices), true);
  }

  /** {@return the number of keys, and their bytes} It takes the same time for any size. */
  public SpaceSize size(Option... options) {
    long[] facts = facts("size", options);
    return new SpaceSize(facts[0], facts[1], facts[3], facts[4]);
  }

  /** Lets the whole space expire after this time, which later writes keep. Returns false if the space is absent. */
  public boolean expire(Duration ttl, Option... options) {
    return calls.run(timeoutOf("expire", options), true, Resp::bool, "memdb.expire", "px", Arguments.ttlMs(ttl));
  }

  /** As {@link #expire}, at a point in time. */
  public boolean expireAt(Instant deadline, Option... options) {
    return calls.run(timeoutOf("expireAt", options), true, Resp::bool, "memdb.expire", "pxat", Arguments.deadlineMs(deadline));
  }

  /** Removes the expiry of the whole space, and returns whether the space exists. */
  public boolean persist(Option... options) {
    return calls.run(timeoutOf("persist", options), true, Resp::bool, "memdb.expire");
  }

  /** {@return when the whole space expires} It is empty if the space never does, or is absent. */
  public Optional<Instant> expiresAt(Option... options) {
    return Optional.of(facts("expiresAt", options)[2]).filter(ms -> ms != 0).map(Instant::ofEpochMilli);
  }

  /** Deletes all keys, jobs and receipts and the expiry in one step, and returns whether the space existed. */
  public boolean drop(Option... options) {
    return calls.run(timeoutOf("drop", options), true, Resp::bool, "memdb.drop");
  }

  private long[] facts(String call, Option[] options) {
    List<Long> facts = calls.run(timeoutOf(call, options), false, reply -> reply.list(Resp::integer), "memdb.size");
    return Arrays.copyOf(facts.stream().mapToLong(fact -> fact).toArray(), 5);
  }

  private ChangeFeed feedOf(byte[] prefix, Choices choices, boolean isLive) {
    byte[] own = Arguments.prefix(prefix);
    calls.admit(choices, false);
    root.requireMarks();
    return new ChangeFeed(root, own, isLive, choices.timeoutMsOr(0));
  }

  private long admitMarked(String call, Option[] options, boolean isWrite) {
    long timeoutMs = calls.admit(timeoutOf(call, options), isWrite);
    root.requireMarks();
    return timeoutMs;
  }

  private static Choices timeoutOf(String call, Option[] options) {
    return new Choices(call, Choices.TIMEOUT, options);
  }
}
