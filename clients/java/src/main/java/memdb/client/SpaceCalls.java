package memdb.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;

/** The calls on the keys of a space. Each runs at once, on the program's thread, and returns a call that has ended. */
final class SpaceCalls extends KeyCalls implements Home {
  final Root root;

  SpaceCalls(Root root) {
    super(root.engine);
    this.root = root;
  }

  /** The time limit of a call. Refuses one that a transaction's function must not make. */
  long admit(Choices choices, boolean isWrite) {
    if (choices.consistencyOr(null) == Consistency.ALL) {
      String message = "A space decides each call at a majority, and cannot wait for ALL. Leave the consistency out.";
      throw new MemDbException(ErrorCode.NOT_SUPPORTED, message).here();
    }
    TransactionCall.checkCall(root, isWrite);
    return choices.timeoutMsOr(engine.settings.timeoutMs());
  }

  /** Runs one command. */
  <R> R run(Choices choices, boolean isWrite, Function<Resp, R> read, Object... command) {
    return send(choices, isWrite, List.of(Words.of(command))).read(0, read);
  }

  @Override
  Call<Optional<String>> get(byte[] key, Option[] options) {
    return read("get", "get", key, options, reply -> reply.optional(Resp::text));
  }

  @Override
  Call<Optional<byte[]>> getBytes(byte[] key, Option[] options) {
    return read("getBytes", "get", key, options, reply -> reply.optional(Resp::bytes));
  }

  @Override
  Call<Boolean> contains(byte[] key, Option[] options) {
    return read("contains", "exists", key, options, Resp::bool);
  }

  @Override
  Call<Version> getVersion(byte[] key, Option[] options) {
    List<List<byte[]>> commands = List.of(
        Words.of("get", Arguments.storedKey(key)), Words.of("memdb.versions", key), Words.of("pexpiretime", key));
    Replies replies = send(new Choices("getVersion", Choices.CONSISTENCY, options), false, commands);
    return ended(versionIn(replies, 0, Math.max(0, replies.read(2, Resp::integer))));
  }

  @Override
  Call<Void> set(byte[] key, byte[] value, Option[] options) {
    Choices choices = new Choices("set", Choices.CONSISTENCY_AND_TTL, options);
    return ended(run(choices, true, reply -> null, setCommand(key, value, choices.expiry)));
  }

  @Override
  Call<Void> delete(byte[] key, Option[] options) {
    return ended(
        run(new Choices("delete", Choices.CONSISTENCY, options), true, reply -> null, "del", Arguments.storedKey(key)));
  }

  @Override
  Call<Boolean> cas(byte[] key, byte[] expected, byte[] next, Option[] options) {
    return ended(compareAndSet(key, expected, next, new Choices("cas", Choices.TTL, options)).applied());
  }

  @Override
  Call<CasResult> compareAndSet(byte[] key, byte[] expected, byte[] next, Option[] options) {
    return ended(compareAndSet(key, expected, next, new Choices("compareAndSet", Choices.TTL, options)));
  }

  @Override
  Call<ChangeResult> change(byte[] key, Change change, Option[] options) {
    List<Long> ttl = Arguments.given("change", change).ttlMs == 0 ? List.of() : List.of(change.ttlMs);
    Function<Resp, ChangeResult> read = reply -> SerialRequest.changeResult(BodyReader.of(reply.bytes()), change);
    Choices choices = new Choices("change", Choices.TIMEOUT, options);
    return ended(run(choices, true, read, "memdb.change", Arguments.storedKey(key), change.encode(), ttl));
  }

  @Override
  Call<Long> deleteRange(Range range, Option[] options) {
    DeletedParts parts = new DeletedParts(Arguments.given("range", range));
    long timeoutMs = admit(new Choices("deleteRange", Choices.CONSISTENCY, options), true);
    if (parts.needsKeys()) {
      forPages(range, timeoutMs, keys -> keys.stream().map(parts::refusalOf).filter(Objects::nonNull).forEach(refusal -> {
        throw refusal.here();
      }));
    }
    AtomicLong count = new AtomicLong();
    try {
      forPages(range, timeoutMs, keys ->
          count.addAndGet(root.execute(List.of(Words.of("del", keys)), timeoutMs).read(0, Resp::integer)));
      return ended(count.get());
    } catch (MemDbException error) {
      throw Failures.partlyDeleted(error, count.get()).here();
    }
  }

  @Override
  RangeCursor range(Range range, Option[] options) {
    long timeoutMs = admit(new Choices("range", Choices.TIMEOUT, options), false);
    return new RangeCursor(engine, SpacePages.of(root, range, null, timeoutMs));
  }

  @Override
  <T> Cursor<T> keys(byte[] prefix, Option[] options, Function<byte[], T> convert) {
    Range range = Range.prefix(prefix).withoutValues();
    SpacePages pages = SpacePages.of(root, range, null, admit(new Choices("keys", Choices.TIMEOUT, options), false));
    return new PagedCursor<>(engine, new Fetcher.Source<>() {
      @Override
      public PagedCursor.Page<T> next() {
        RangeMessages.Page page = pages.next();
        return new PagedCursor.Page<>(page.rows().stream().map(row -> convert.apply(row.name)).toList(), page.isLast());
      }

      @Override
      public void close() {
        pages.close();
      }
    }, false);
  }

  @Override
  <V> Call<List<KeyResult<V>>> batch(Batch.Verb verb, List<Batch.Item> items, Choices choices, Function<byte[], V> convert) {
    boolean isWrite = verb != Batch.Verb.GET;
    List<KeyResult<V>> results = new SpaceBatch<>(root, verb, choices.expiry, admit(choices, isWrite), convert).run(items);
    MemDbException error = KeyResult.failureOf(results, isWrite);
    if (error != null) throw error.here();
    return ended(results);
  }

  @Override
  byte[] stored(byte[] key) {
    return key;
  }

  @Override
  Home home() {
    return this;
  }

  @Override
  public Engine engine() {
    return engine;
  }

  @Override
  public <R> Call<R> query(Command<?> command, Function<Resp, R> read, long timeoutMs) {
    TransactionCall.checkCall(root, false);
    return ended(root.query(List.of(command.words), timeoutMs).read(0, read));
  }

  @Override
  public <R> Call<R> execute(Command<?> command, Function<Resp, R> read, long timeoutMs) {
    TransactionCall.checkCall(root, true);
    return ended(root.execute(List.of(command.words), timeoutMs).read(0, read));
  }

  @Override
  public <T> Cursor<T> scan(CollectionScan.Pages<T> pages, long timeoutMs) {
    TransactionCall.checkCall(root, false);
    return Home.super.scan(pages, timeoutMs);
  }

  static List<byte[]> setCommand(byte[] key, byte[] value, Expiry expiry) {
    return Words.of("set", Arguments.storedKey(key), Arguments.value(value), Words.of(expiry));
  }

  private CasResult compareAndSet(byte[] key, byte[] expected, byte[] next, Choices choices) {
    List<List<byte[]>> commands = new ArrayList<>();
    List<byte[]> condition = expected == null ? Words.of("nx") : Words.of("ifeq", Arguments.value(expected));
    if (next != null) commands.add(Words.of(setCommand(key, next, choices.expiry), condition));
    else if (expected != null) commands.add(Words.of("delifeq", Arguments.storedKey(key), expected));
    int writes = commands.size();
    commands.addAll(List.of(Words.of("get", Arguments.storedKey(key)), Words.of("memdb.versions", key)));
    Replies replies = send(choices, writes != 0, commands);
    // Without a write, it only asks whether the key is absent.
    boolean applied = replies.read(0, reply -> writes == 0 ? reply.isNil() : next == null ? reply.bool() : !reply.isNil());
    Version found = versionIn(replies, writes, 0);
    return new CasResult(applied, applied ? new Version(null, found.stamp(), 0) : found);
  }

  /** Reads the replies to a get and to {@code memdb.versions}. A key's stamp is its version. */
  private static Version versionIn(Replies replies, int at, long expiresAtMs) {
    byte[] value = replies.read(at, reply -> reply.optional(Resp::bytes)).orElse(null);
    return new Version(value, new Stamp(replies.read(at + 1, reply -> reply.array().integer()), 0), expiresAtMs);
  }

  private void forPages(Range range, long timeoutMs, Consumer<List<byte[]>> take) {
    SpacePages pages = SpacePages.of(root, range.withoutValues().withoutSnapshot(), null, timeoutMs);
    for (boolean isLast = false; !isLast; ) {
      RangeMessages.Page page = pages.next();
      isLast = page.isLast();
      if (!page.rows().isEmpty()) take.accept(page.rows().stream().map(row -> row.name).toList());
    }
  }

  private <R> Call<R> read(String call, String command, byte[] key, Option[] options, Function<Resp, R> read) {
    return ended(run(new Choices(call, Choices.CONSISTENCY, options), false, read, command, Arguments.storedKey(key)));
  }

  private Replies send(Choices choices, boolean isWrite, List<List<byte[]>> commands) {
    long timeoutMs = admit(choices, isWrite);
    return isWrite ? root.execute(commands, timeoutMs) : root.query(commands, timeoutMs);
  }

  private <R> Call<R> ended(R result) {
    return Call.ended(engine, result);
  }
}
