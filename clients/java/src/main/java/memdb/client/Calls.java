package memdb.client;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Builds a {@link Call} from a program's arguments, without starting it. Arguments are checked and copied here, on the
 * program's thread and without the lock. Every method throws MemDbException for invalid arguments.
 */
final class Calls extends KeyCalls {
  private final Settings settings;

  Calls(Engine engine) {
    super(engine);
    settings = engine.settings;
  }

  @Override
  Call<Optional<String>> get(byte[] key, Option[] options) {
    return read("get", key, options, KeyRequests::getText);
  }

  @Override
  Call<Optional<byte[]>> getBytes(byte[] key, Option[] options) {
    return read("getBytes", key, options, KeyRequests::getBytes);
  }

  @Override
  Call<Version> getVersion(byte[] key, Option[] options) {
    return read("getVersion", key, options, KeyRequests::getVersion);
  }

  @Override
  Call<Boolean> contains(byte[] key, Option[] options) {
    return read("contains", key, options, KeyRequests::contains);
  }

  Call<QuorumResult> quorumGet(byte[] key, Option[] options) {
    Choices choices = new Choices("quorumGet", Choices.REPLIES, options);
    return plain(KeyRequests.quorumGet(choices.replies, existing(key)), choices);
  }

  @Override
  Call<Void> set(byte[] key, byte[] value, Option[] options) {
    Choices choices = new Choices("set", Choices.CONSISTENCY_AND_TTL, options);
    Consistency consistency = choices.consistencyOr(settings.consistency());
    byte[] stored = written(key);
    Arguments.value(value);
    if (consistency == Consistency.SERIAL) return serial(SerialRequest.set(stored, value, choices.expiry), choices);
    return plain(KeyRequests.set(consistency.level, stored, value, choices.expiry), choices);
  }

  @Override
  Call<Void> delete(byte[] key, Option[] options) {
    Choices choices = new Choices("delete", Choices.CONSISTENCY, options);
    Consistency consistency = choices.consistencyOr(settings.consistency());
    if (consistency == Consistency.SERIAL) return serial(SerialRequest.delete(written(key)), choices);
    return plain(KeyRequests.delete(consistency.level, existing(key)), choices);
  }

  @Override
  Call<Boolean> cas(byte[] key, byte[] expected, byte[] next, Option[] options) {
    Choices choices = new Choices("cas", Choices.TTL, options);
    return serial(casRequest(key, expected, next, choices).map(CasResult::applied), choices);
  }

  @Override
  Call<CasResult> compareAndSet(byte[] key, byte[] expected, byte[] next, Option[] options) {
    Choices choices = new Choices("compareAndSet", Choices.TTL, options);
    return serial(casRequest(key, expected, next, choices), choices);
  }

  @Override
  Call<ChangeResult> change(byte[] key, Change change, Option[] options) {
    Choices choices = new Choices("change", Choices.TIMEOUT, options);
    return serial(SerialRequest.change(written(key), Arguments.given("change", change)), choices);
  }

  Call<Resolution> resolve(String operationId, Option[] options) {
    Choices choices = new Choices("resolve", Choices.TIMEOUT, options);
    Request<Resolution> request = SerialRequest.resolve(Arguments.given("operationId", operationId));
    return new ResolveCall(engine, request, choices.timeoutMsOr(settings.timeoutMs()));
  }

  @Override
  <V> Call<List<KeyResult<V>>> batch(Batch.Verb verb, List<Batch.Item> items, Choices choices, Function<byte[], V> convert) {
    return new Batch<>(engine, verb, items, choices, convert);
  }

  @Override
  Call<Long> deleteRange(Range range, Option[] options) {
    Choices choices = new Choices("deleteRange", Choices.CONSISTENCY, options);
    return new DeleteRange(engine, range, options,
        keys -> new Batch<Void>(engine, Batch.Verb.DELETE, itemsOf(keys, key -> key), choices, value -> null).withoutFailing(),
        keys -> new DropSpaces(engine, keys, choices.timeoutMsOr(settings.timeoutMs())));
  }

  @Override
  RangeCursor range(Range range, Option[] options) {
    return new RangeCursor(engine, range, options);
  }

  @Override
  <T> Cursor<T> keys(byte[] prefix, Option[] options, Function<byte[], T> convert) {
    return new Scan<>(engine, Wire.SCAN, prefix, options, convert);
  }

  Call<Long> add(byte[] name, long amount, boolean subtracts, CounterTerms terms, Option[] options) {
    String call = subtracts ? "subtract" : "add";
    Choices choices = new Choices(call, Choices.CONSISTENCY, options);
    Consistency consistency = terms.of(choices, Consistency.SERIAL);
    if (consistency == Consistency.ONE) {
      throw Failures.badArgument(call + " needs a majority; " + call + "Plain takes the consistency ONE.");
    }
    SerialRequest<Long> request = SerialRequest.add(written(name), amount, subtracts, terms.expiry());
    if (consistency == Consistency.ALL) request.body()[1] |= CounterTerms.OPTION_ALL;
    return serial(request, choices);
  }

  Call<TryAddResult> tryAdd(byte[] name, long amount, long max, CounterTerms terms, Option[] options) {
    Choices choices = new Choices("tryAdd", Choices.TIMEOUT, options);
    if (amount < 1 || max < 0) {
      throw Failures.badArgument("tryAdd takes an amount from 1 and a max from 0, not " + amount + " and " + max + ".");
    }
    return serial(SerialRequest.tryAdd(written(name), amount, max, terms.expiry()), choices);
  }

  Call<Void> addPlain(byte[] name, long amount, boolean subtracts, CounterTerms terms, Option[] options) {
    String call = subtracts ? "subtract" : "add";
    Choices choices = new Choices(call + "Plain", Choices.CONSISTENCY, options);
    Consistency consistency = terms.of(choices, Consistency.ONE);
    if (consistency == Consistency.SERIAL) throw Failures.badArgument(call + "Plain is never serial; " + call + " is.");
    Expiry expiry = terms.expiry();
    return plain(KeyRequests.counterAdd(consistency.level, written(name), amount, subtracts, expiry), choices);
  }

  Call<Long> getCounter(byte[] name, CounterTerms terms, Option[] options) {
    return readCounter("get", name, terms, options, KeyRequests::counterGet);
  }

  Call<List<CounterPart>> counterParts(byte[] name, CounterTerms terms, Option[] options) {
    return readCounter("parts", name, terms, options, KeyRequests::counterParts);
  }

  Call<Void> deleteCounter(byte[] name, CounterTerms terms, Option[] options) {
    Choices choices = new Choices("delete", Choices.CONSISTENCY, options);
    Consistency asked = terms.of(choices, settings.consistency());
    if (choices.consistencyOr(null) == Consistency.ONE) {
      throw Failures.badArgument("Deleting a counter needs a majority: leave out the consistency, or pass ALL.");
    }
    Consistency consistency = asked == Consistency.ALL ? asked : Consistency.QUORUM;
    return new DeleteCounter(engine, written(name).clone(), consistency, choices.timeoutMsOr(settings.timeoutMs()));
  }

  Call<FencedLock> lock(byte[] name, Option[] options) {
    Choices choices = new Choices("lock", Choices.LOCK, options);
    return new LockWaiter<>(engine, written(name).clone(), true, choices, lock -> lock);
  }

  Call<Optional<FencedLock>> tryLock(byte[] name, Option[] options) {
    Choices choices = new Choices("tryLock", Choices.LOCK, options);
    return new LockWaiter<>(engine, written(name).clone(), false, choices, Optional::ofNullable);
  }

  Call<Boolean> claimPeriod(byte[] name, Duration period, Option[] options) {
    long timeoutMs = new Choices("claimPeriod", Choices.TIMEOUT, options).timeoutMsOr(settings.timeoutMs());
    byte[] suffix = PeriodClaim.KEY_SUFFIX;
    byte[] key = new BodyWriter(Arguments.key(name).length + suffix.length).bytes(name).bytes(suffix).finish();
    return new PeriodClaim(engine, written(key), Arguments.periodMs(period), timeoutMs);
  }

  @Override
  byte[] stored(byte[] key) {
    return settings.prefix().stored(key);
  }

  @Override
  Home home() {
    return new Home.OwnKey(engine);
  }

  /** The stored name of a key or counter that is written. */
  private byte[] written(byte[] key) {
    return Arguments.key(settings.prefix().stored(key));
  }

  /** The stored name of a key or counter that is read, or of a key that is deleted. */
  private byte[] existing(byte[] key) {
    return Arguments.storedKey(settings.prefix().stored(key));
  }

  private interface Read<T> {
    Request<T> at(int level, byte[] key);
  }

  private <T> Call<T> read(String call, byte[] key, Option[] options, Read<T> read) {
    Choices choices = new Choices(call, Choices.CONSISTENCY, options);
    return plain(read.at(choices.consistencyOr(settings.consistency()).level, existing(key)), choices);
  }

  private <T> Call<T> readCounter(String call, byte[] name, CounterTerms terms, Option[] options, Read<T> read) {
    Choices choices = new Choices(call, Choices.CONSISTENCY, options);
    return plain(read.at(terms.of(choices, settings.consistency()).level, existing(name)), choices);
  }

  private SerialRequest<CasResult> casRequest(byte[] key, byte[] expected, byte[] next, Choices choices) {
    if (expected != null) Arguments.value(expected);
    if (next != null) Arguments.value(next);
    return SerialRequest.cas(written(key), expected, next, choices.expiry);
  }

  private <T> Call<T> plain(Request<T> request, Choices choices) {
    return new PlainCall<>(engine, request, choices.timeoutMsOr(settings.timeoutMs()));
  }

  private <T> Call<T> serial(SerialRequest<T> request, Choices choices) {
    return new SerialCall<>(engine, request, choices.timeoutMsOr(settings.timeoutMs()));
  }
}
