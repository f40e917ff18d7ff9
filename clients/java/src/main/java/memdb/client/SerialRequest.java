package memdb.client;

import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.BiFunction;
import java.util.function.Function;

/** An encoded serial operation and its reply reader. Each attempt writes the id into the body at {@code idAt}. */
record SerialRequest<T>(int opcode, Request.Target target, byte[] body, int idAt, Function<Frame, T> reader) {
  private static final int SERIAL = Consistency.SERIAL.level;
  private static final int ID_BYTES = Wire.OPERATION_ID_BYTES;
  private static final byte[] NOTHING = {};

  static SerialRequest<Void> set(byte[] key, byte[] value, Expiry expiry) {
    return onKey(Wire.SET, 0, key, expiry, NOTHING, value, KeyRequests::confirmed);
  }

  static SerialRequest<Void> delete(byte[] key) {
    return onKey(Wire.DELETE, 0, key, Expiry.NEVER, NOTHING, NOTHING, KeyRequests::confirmed);
  }

  /** A plain set or delete, with room for an id. */
  static <T> SerialRequest<T> of(Request<T> plain) {
    byte[] body = plain.body();
    int idAt = 4 + plain.target().name().length + (body[1] == 0 ? 0 : 8);
    byte[] longer = new byte[body.length + ID_BYTES];
    System.arraycopy(body, 0, longer, 0, idAt);
    System.arraycopy(body, idAt, longer, idAt + ID_BYTES, body.length - idAt);
    longer[0] = (byte) SERIAL;
    longer[1] |= Wire.OPTION_OPERATION;
    return new SerialRequest<>(plain.opcode(), plain.target(), longer, idAt, plain.reader());
  }

  /** Null stands for a key without a value. */
  static SerialRequest<CasResult> cas(byte[] key, byte[] expected, byte[] next, Expiry expiry) {
    int options = (expected == null ? 0 : Wire.OPTION_EXPECTED) | (next == null ? Wire.OPTION_DELETES : 0);
    byte[] compared = expected == null ? NOTHING : expected;
    byte[] comparison = new BodyWriter(4 + compared.length).u32(compared.length).bytes(compared).finish();
    return onKey(Wire.CAS, options, key, expiry, comparison, next == null ? NOTHING : next, SerialRequest::casResult);
  }

  static SerialRequest<ChangeResult> change(byte[] key, Change change) {
    Expiry ttl = Expiry.after(change.ttlMs);
    return onKey(Wire.CHANGE, 0, key, ttl, NOTHING, change.encode(), frame -> changeResult(frame.body(), change));
  }

  /** A change that edits a lock. The reader gets the key's value after it, or null. */
  static <T> SerialRequest<T> changeLine(byte[] key, byte[] change, BiFunction<byte[], Stamp, T> reader) {
    return onKey(Wire.CHANGE, 0, key, Expiry.NEVER, NOTHING, change, frame -> {
      BodyReader body = frame.body();
      Stamp stamp = body.stamp();
      body.flag();
      boolean hasValue = body.flag();
      body.zeros(2);
      body.u53();
      return reader.apply(body.finish(hasValue ? body.bytes(body.remaining()) : null), stamp);
    });
  }

  static <T> SerialRequest<T> execute(byte[] key, byte[] commands, Function<Frame, T> reader) {
    return onKey(Wire.EXECUTE, 0, key, Expiry.NEVER, NOTHING, commands, reader);
  }

  static SerialRequest<Replies> executeInSpace(byte[] space, List<List<byte[]>> commands) {
    return onKey(Wire.SPACE_EXECUTE, 0, space, Expiry.NEVER, NOTHING, Words.encode(commands), Replies::of);
  }

  static SerialRequest<Long> add(byte[] name, long amount, boolean subtracts, Expiry expiry) {
    byte[] body = KeyRequests.headWithAmount(SERIAL, Wire.OPTION_OPERATION, name, amount, subtracts, ID_BYTES)
        .zeros(ID_BYTES).finish();
    Request.Target target = Request.Target.counter(name);
    return new SerialRequest<>(expiry.opcodeOfAdd(), target, expiry.appendedTo(body), body.length - ID_BYTES, frame -> {
      frame.body().stamp();
      return frame.body().finish(frame.body().i64());
    });
  }

  /** Clears the serial adds of a counter. */
  static SerialRequest<Void> counterDelete(byte[] name, boolean awaitsAll) {
    int options = Wire.OPTION_OPERATION | (awaitsAll ? CounterTerms.OPTION_ALL : 0);
    byte[] body = KeyRequests.headWithAmount(SERIAL, options, name, 0, false, ID_BYTES).zeros(ID_BYTES).finish();
    Request.Target target = Request.Target.counter(name);
    return new SerialRequest<>(Wire.COUNTER_DELETE, target, body, body.length - ID_BYTES, frame -> null);
  }

  static SerialRequest<TryAddResult> tryAdd(byte[] name, long amount, long max, Expiry expiry) {
    int moreBytes = ID_BYTES + 24;
    BodyWriter head = KeyRequests.headWithAmount(SERIAL, Wire.OPTION_OPERATION, name, amount, false, moreBytes);
    byte[] body = expiry.writeLifetimeTo(head.zeros(ID_BYTES).u64(max)).finish();
    return new SerialRequest<>(Wire.COUNTER_TRY_ADD, Request.Target.counter(name), body, body.length - moreBytes,
        frame -> tryAddResult(frame, max));
  }

  /** Asks for the outcome of the operation with this id. That changes no value, so it may be repeated. */
  static Request<Resolution> resolve(String operationId) {
    byte[] named = operationId.matches("[\\w-]+") && operationId.length() % 4 != 1
        ? Base64.getUrlDecoder().decode(operationId)
        : NOTHING;
    int nameBytes = named.length - ID_BYTES - 1;
    boolean isSound = nameBytes >= 1 && nameBytes <= Wire.KEY_BYTES_MAX && (named[ID_BYTES] & ~1) == 0;
    if (!isSound || !text(named).equals(operationId)) {
      throw Failures.badArgument("operationId must be the one that the exception of a serial operation carries.");
    }
    boolean isCounter = named[ID_BYTES] == 1;
    byte[] name = Arrays.copyOfRange(named, ID_BYTES + 1, named.length);
    int options = Wire.OPTION_OPERATION | (isCounter ? Wire.OPTION_COUNTER : 0);
    byte[] body = KeyRequests.head(SERIAL, options, name, ID_BYTES).bytes(Arrays.copyOf(named, ID_BYTES)).finish();
    Request.Target target = isCounter ? Request.Target.counter(name) : Request.Target.key(name);
    return new Request<>(Wire.RESOLVE, Request.Kind.QUESTION, body, target, SerialRequest::resolution);
  }

  /**
   * The same request with a range of answered ids. A long write goes without, since the range could make it exceed a
   * node's limit on frames.
   */
  SerialRequest<T> withAnswered(long above, long upTo) {
    int length = body.length + Wire.ANSWERED_BYTES;
    if (Wire.HEADER_BYTES + length > Wire.FRAME_BYTES_FLOOR) return this;
    int at = idAt + ID_BYTES;
    byte[] longer = new BodyWriter(length)
        .bytes(Arrays.copyOf(body, at)).u64(above).u64(upTo).bytes(Arrays.copyOfRange(body, at, body.length)).finish();
    longer[1] |= Wire.OPTION_ANSWERED;
    return new SerialRequest<>(opcode, target, longer, idAt, reader);
  }

  /** The request for attempt number {@code copy}. Each attempt goes to the next replica. */
  Request<Answer<T>> copy(byte[] id, boolean isRepeated, int copy) {
    byte[] filled = body.clone();
    System.arraycopy(id, 0, filled, idAt, ID_BYTES);
    if (isRepeated) filled[1] |= Wire.OPTION_REPEATED;
    return new Request<>(opcode, Request.Kind.SERIAL, filled, target.skipping(copy), this::answer);
  }

  /** In the reply to a cas, a change, a tryAdd or commands, the flag "applied" follows the stamp. */
  private Answer<T> answer(Frame frame) {
    if (opcode == Wire.EXECUTE) return Command.answer(frame, reader);
    boolean isConditional = opcode == Wire.CAS || opcode == Wire.CHANGE || opcode == Wire.COUNTER_TRY_ADD
        || opcode == Wire.SPACE_EXECUTE;
    boolean isRefused = isConditional && frame.body().peek(Wire.STAMP_BYTES) == 0;
    return new Answer<>(reader.apply(frame), !isRefused, null);
  }

  /** Id, namespace and key as text. The TypeScript client uses the same format, so either can resolve it. */
  String operationId(byte[] id) {
    byte[] name = target.name();
    int namespace = target.isCounter() ? 1 : 0;
    return text(new BodyWriter(ID_BYTES + 1 + name.length).bytes(id).u8(namespace).bytes(name).finish());
  }

  <R> SerialRequest<R> map(Function<T, R> convert) {
    return new SerialRequest<>(opcode, target, body, idAt, reader.andThen(convert));
  }

  private static <T> SerialRequest<T> onKey(
      int opcode, int options, byte[] key, Expiry expiry, byte[] comparison, byte[] value, Function<Frame, T> reader) {
    int moreBytes = ID_BYTES + comparison.length + value.length;
    byte[] body = KeyRequests.headWithTtl(SERIAL, options | Wire.OPTION_OPERATION, key, expiry, moreBytes)
        .zeros(ID_BYTES).bytes(comparison).bytes(value).finish();
    return new SerialRequest<>(opcode, Request.Target.key(key), body, body.length - moreBytes, reader);
  }

  private static String text(byte[] bytes) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }

  private static CasResult casResult(Frame frame) {
    BodyReader body = frame.body();
    Stamp stamp = body.stamp();
    boolean applied = body.flag();
    boolean hasActual = body.flag();
    body.zeros(2);
    return body.finish(new CasResult(applied, new Version(hasActual ? body.bytes(body.remaining()) : null, stamp, 0)));
  }

  static ChangeResult changeResult(BodyReader body, Change change) {
    Stamp stamp = body.stamp();
    boolean applied = body.flag();
    boolean hasValue = body.flag();
    body.zeros(2);
    long expiresAtMs = body.u53();
    byte[] value = body.finish(hasValue ? body.bytes(body.remaining()) : null);
    if (!change.isAdd() || !applied || !hasValue) {
      return new ChangeResult(applied, new Version(value, stamp, expiresAtMs), OptionalLong.empty());
    }
    try {
      OptionalLong sum = OptionalLong.of(Long.parseLong(Arguments.text(value)));
      return new ChangeResult(true, new Version(null, stamp, expiresAtMs), sum);
    } catch (NumberFormatException notANumber) {
      throw new MalformedException("a sum that is no number");
    }
  }

  private static TryAddResult tryAddResult(Frame frame, long max) {
    BodyReader body = frame.body();
    body.stamp();
    boolean added = body.flag();
    boolean hasWait = body.flag();
    body.zeros(2);
    long sum = body.i64();
    Optional<Duration> wait = Optional.of(Duration.ofMillis(body.u53())).filter(any -> hasWait);
    // After subtractions the room may exceed a long.
    long remaining = sum >= max ? 0 : max - sum < 0 ? Long.MAX_VALUE : max - sum;
    return body.finish(new TryAddResult(added, remaining, wait));
  }

  private static Resolution resolution(Frame frame) {
    BodyReader body = frame.body();
    int number = body.u8();
    body.zeros(3);
    body.stamp();
    return body.finish(switch (number) {
      case 1 -> Resolution.APPLIED;
      case 2 -> Resolution.NOT_APPLIED;
      case 3 -> Resolution.UNKNOWN;
      default -> throw new MalformedException("the resolution " + number);
    });
  }
}
