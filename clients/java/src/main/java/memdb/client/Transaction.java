package memdb.client;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * What the function of {@link Space#transaction} reads and writes with. Its reads show one state of the space, and its
 * own writes. Those take effect at the commit. It is valid until that function returns.
 *
 * <p>A read throws if it meets a conflict, and the function then runs again, whatever it does with that exception.
 */
public final class Transaction {
  final TransactionReads reads;
  final TransactionWrites writes = new TransactionWrites();
  private final TransactionCall call;
  private final Root root;
  private final Home home = new OwnCollections();
  /** Cursors fetch on other threads, and the function may use some too. */
  private final ReentrantLock lock = new ReentrantLock();
  private boolean isEnded;

  Transaction(TransactionCall call, boolean wantsPin) {
    this.call = call;
    root = call.root;
    reads = new TransactionReads(call, wantsPin);
  }

  /** {@return the value as text, or nothing where the key has none} */
  public Optional<String> get(String key) {
    return getMany(Collections.singleton(key)).get(0);
  }

  /** {@return the value, or nothing where the key has none} */
  public Optional<byte[]> getBytes(String key) {
    return getBytes(Arguments.bytes(key));
  }

  /** As {@link #getBytes(String)}, for a key of any bytes. */
  public Optional<byte[]> getBytes(byte[] key) {
    return valuesOf(List.of(own(key))).get(0).map(byte[]::clone);
  }

  /** {@return the values of some keys, in their order} It takes one round trip. */
  public List<Optional<String>> getMany(Collection<String> keys) {
    List<byte[]> names = Arguments.given("collection of keys", keys).stream().map(key -> own(Arguments.bytes(key))).toList();
    return valuesOf(names).stream().map(value -> value.map(Arguments::text)).toList();
  }

  /** Stores a value. It takes {@link Option#ttl}, which counts from the commit, or {@link Option#expiresAt}. */
  public void set(String key, String value, Option... options) {
    set(Arguments.bytes(key), Arguments.valueBytes(value), options);
  }

  /** As {@link #set(String, String, Option...)}, for a value of any bytes. */
  public void set(String key, byte[] value, Option... options) {
    set(Arguments.bytes(key), value, options);
  }

  /** As {@link #set(String, String, Option...)}, for a key and a value of any bytes. */
  public void set(byte[] key, byte[] value, Option... options) {
    Expiry expiry = new Choices("set", Choices.EXPIRY, options).expiry;
    List<byte[]> command = SpaceCalls.setCommand(own(key), Arguments.value(value).clone(), expiry);
    write(() -> writes.replace(command));
  }

  /** Deletes a key of any type. */
  public void delete(String key) {
    delete(Arguments.bytes(key));
  }

  /** As {@link #delete(String)}, for a key of any bytes. */
  public void delete(byte[] key) {
    write(() -> writes.replace(Words.of("del", own(key))));
  }

  /**
   * Adds to the 64-bit integer in a key, without reading it, so that it conflicts with no other add. An absent key counts
   * as 0. {@link Option#ttl} and {@link Option#expiresAt} apply only if the key has no expiry yet.
   */
  public PendingSum add(String key, long amount, Option... options) {
    return add(key, amount, Bounds.NONE, options);
  }

  /**
   * As {@link #add(String, long, Option...)}. If the sum would pass a bound, the transaction writes nothing, and fails
   * with {@link ErrorCode#OUT_OF_BOUNDS} and this {@link MemDbException#key}.
   */
  public PendingSum add(String key, long amount, Bounds bounds, Option... options) {
    List<byte[]> expiry = Words.of(new Choices("add", Choices.EXPIRY, options).expiry);
    List<byte[]> command = Words.of("memdb.add", own(Arguments.bytes(key)), amount,
        Arguments.given("bounds", bounds).min(), bounds.max(), expiry.isEmpty() ? expiry : List.of(expiry, "nx"));
    return whileOpen(() -> writes.add(command));
  }

  /** {@return the hash at this key} */
  public TransactionCollection.HashOf<String> hash(String key) {
    return new TransactionCollection.HashOf<>(new HashCalls<>(home, Arguments.bytes(key), Elements.TEXT));
  }

  /** {@return the set at this key} */
  public TransactionCollection.SetOf<String> setOf(String key) {
    return new TransactionCollection.SetOf<>(new SetCalls<>(home, Arguments.bytes(key), Elements.TEXT));
  }

  /** {@return the sorted set at this key} */
  public TransactionCollection.SortedSetOf<String> sortedSet(String key) {
    return new TransactionCollection.SortedSetOf<>(new SortedSetCalls<>(home, Arguments.bytes(key), Elements.TEXT));
  }

  /** {@return the list at this key} */
  public TransactionCollection.ListOf<String> list(String key) {
    return new TransactionCollection.ListOf<>(new ListCalls<>(home, Arguments.bytes(key), Elements.TEXT));
  }

  /**
   * {@return the keys of a range, with the writes that were made before this call} A key that appears in, changes in or
   * leaves the part that was fetched is a conflict. It fetches up to 1,000 rows at a time, so give it a limit for fewer.
   */
  public RangeCursor range(Range range) {
    Function<List<byte[]>, Replies> read = pageReader(Arguments.given("range", range).prefix, null);
    return new RangeCursor(root.engine, new SpacePages(range, null, null, (command, rows) -> read.apply(command)));
  }

  /** As {@link #range}, for the rows of {@link Space#query}. */
  public RangeCursor query(IndexQuery query) {
    Function<List<byte[]>, Replies> read = pageReader(Arguments.given("query", query).range.prefix, query.index);
    return new RangeCursor(root.engine, new SpacePages(query.range, query, null, (command, rows) -> read.apply(command)));
  }

  /** {@return the number of rows of a {@link #query}} */
  public long count(IndexQuery query) {
    return pageReader(Arguments.given("query", query).range.prefix, query.index).apply(query.countCommand())
        .read(0, Resp::integer);
  }

  /** Stores a job at the commit, as {@link Space#enqueue} does. */
  public void enqueue(String queue, String json, Option... options) {
    addCommand(JobCommands.enqueue(root, queue, json, new Choices("enqueue", Choices.ENQUEUE, options)), queue);
  }

  /** Removes the waiting jobs with this key at the commit. One that is running gets no further attempt. */
  public void cancel(String queue, String key) {
    addCommand(JobCommands.cancel(root, queue, key), queue);
  }

  /** Adds a write that is about no key. An error names {@code subject}. */
  void addCommand(List<byte[]> words, String subject) {
    write(() -> writes.addCommand(words, subject));
  }

  /** Runs a read that is about no key, and that no guard covers. */
  Replies unguarded(List<byte[]> command) {
    return root.query(List.of(command), call.leftMs());
  }

  void end() {
    write(() -> {
      isEnded = true;
      reads.end();
    });
  }

  private List<Optional<byte[]>> valuesOf(List<byte[]> keys) {
    return whileOpen(() -> {
      for (byte[] key : keys) {
        if (writes.isEdited(Words.id(key))) throw readAfterWrite(key);
      }
      reads.fetch(keys.stream().filter(key -> !writes.keys().contains(Words.id(key))).toList());
      return keys.stream().map(Words::id)
          .map(key -> writes.keys().contains(key) ? writes.valueOf(key) : reads.valueOf(key)).toList();
    });
  }

  /** Its pages show the writes up to now, and no later ones. So a loop does not meet what it has written. */
  private Function<List<byte[]>, Replies> pageReader(byte[] prefix, Index index) {
    root.requireMarks();
    List<List<byte[]>> own = new ArrayList<>(whileOpen(() -> writes.ofPrefix(Words.id(prefix))));
    // The space may have no rows, and so no index, before these writes.
    if (!own.isEmpty() && index != null) own.add(0, Words.of("memdb.define", index.definition));
    return command -> {
      List<byte[]> sent = own.isEmpty() ? command : Words.of("memdb.preview", command.size(), command, Words.counted(own));
      Supplier<Replies> read = () -> whileOpen(() -> reads.page(sent));
      return index == null ? read.get() : root.withIndex(index, call.deadline, read);
    };
  }

  private void write(Runnable action) {
    whileOpen(() -> {
      action.run();
      return null;
    });
  }

  private <T> T whileOpen(Supplier<T> action) {
    lock.lock();
    try {
      if (isEnded) throw Failures.badArgument("This transaction has ended; use it only until its function returns.");
      return action.get();
    } finally {
      lock.unlock();
    }
  }

  private static byte[] own(byte[] key) {
    return Arguments.storedKey(key).clone();
  }

  private static MemDbException readAfterWrite(byte[] key) {
    return Failures.badArgument("This transaction has changed \"" + Arguments.text(key) + "\", and the result is known only at"
        + " its commit. Read the key before you change it. A pop does both, so take several elements in one call.");
  }

  /** A write only joins the commit, and has no result. */
  private final class OwnCollections implements Home {
    @Override
    public Engine engine() {
      return root.engine;
    }

    @Override
    public <R> Call<R> query(Command<?> command, Function<Resp, R> read, long timeoutMs) {
      byte[] key = command.words.get(1);
      return Call.ended(root.engine, whileOpen(() -> {
        if (writes.keys().contains(Words.id(key))) throw readAfterWrite(key);
        return reads.onKeys(List.of(key), List.of(command.words)).read(0, read);
      }));
    }

    @Override
    public <R> Call<R> execute(Command<?> command, Function<Resp, R> read, long timeoutMs) {
      write(() -> writes.edit(command.words));
      return Call.ended(root.engine, null);
    }
  }
}
