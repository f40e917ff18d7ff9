package memdb.client;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** Encodes plain requests about one key or counter, and decodes their replies. */
final class KeyRequests {
  private KeyRequests() {}

  static Request<Optional<String>> getText(int level, byte[] key) {
    return read(Wire.GET, level, 0, key, frame -> value(frame, body -> body.text(body.remaining())));
  }

  static Request<Optional<byte[]>> getBytes(int level, byte[] key) {
    return read(Wire.GET, level, 0, key, frame -> value(frame, body -> body.bytes(body.remaining())));
  }

  static Request<Version> getVersion(int level, byte[] key) {
    return read(Wire.GET, level, Wire.OPTION_DEADLINE, key, KeyRequests::version);
  }

  static Request<Boolean> contains(int level, byte[] key) {
    return read(Wire.CONTAINS, level, 0, key, frame -> {
      confirmed(frame);
      return !frame.has(Wire.FLAG_ABSENT);
    });
  }

  static Request<QuorumResult> quorumGet(int replies, byte[] key) {
    return read(Wire.QUORUM_GET, replies, Wire.OPTION_DEADLINE, key, KeyRequests::quorumResult);
  }

  static Request<Void> set(int level, byte[] key, byte[] value, Expiry expiry) {
    byte[] body = headWithTtl(level, 0, key, expiry, value.length).bytes(value).finish();
    return new Request<>(Wire.SET, Request.Kind.WRITE, body, Request.Target.key(key), KeyRequests::confirmed);
  }

  static Request<Void> delete(int level, byte[] key) {
    byte[] body = head(level, 0, key, 0).finish();
    return new Request<>(Wire.DELETE, Request.Kind.WRITE, body, Request.Target.key(key), KeyRequests::confirmed);
  }

  static Request<Void> counterAdd(int level, byte[] name, long amount, boolean subtracts, Expiry expiry) {
    byte[] body = expiry.appendedTo(headWithAmount(level, 0, name, amount, subtracts, 0).finish());
    return new Request<>(expiry.opcodeOfAdd(), Request.Kind.ADD, body, Request.Target.counter(name),
        KeyRequests::confirmed);
  }

  static Request<Long> counterGet(int level, byte[] name) {
    byte[] body = head(level, 0, name, 0).finish();
    return new Request<>(Wire.COUNTER_GET, Request.Kind.QUESTION, body, Request.Target.counter(name),
        frame -> frame.body().finish(frame.body().i64()));
  }

  static Request<List<CounterPart>> counterParts(int level, byte[] name) {
    byte[] body = head(level, 0, name, 0).finish();
    return new Request<>(Wire.COUNTER_PARTS, Request.Kind.QUESTION, body, Request.Target.counter(name),
        KeyRequests::parts);
  }

  static Request<Integer> counterSurvey(int level, byte[] name) {
    byte[] body = head(level, 0, name, 0).finish();
    return new Request<>(Wire.COUNTER_SURVEY, Request.Kind.QUESTION, body, Request.Target.counter(name),
        frame -> frame.body().finish(frame.body().u8()));
  }

  static Request<Void> counterDelete(int level, byte[] name) {
    byte[] body = headWithAmount(level, 0, name, 0, false, 0).finish();
    return new Request<>(Wire.COUNTER_DELETE, Request.Kind.ADD, body, Request.Target.counter(name), frame -> null);
  }

  /** Writes the fields that begin every request about one key, and leaves space for {@code moreBytes}. */
  static BodyWriter head(int level, int options, byte[] key, int moreBytes) {
    return new BodyWriter(4 + key.length + moreBytes).u8(level).u8(options).u16(key.length).bytes(key);
  }

  static BodyWriter headWithTtl(int level, int options, byte[] key, Expiry expiry, int moreBytes) {
    return expiry.writeTo(head(level, options | expiry.option(), key, expiry.bytes() + moreBytes));
  }

  /** The amount travels as a sign and an unsigned number, so Math.abs gives the right bits for Long.MIN_VALUE too. */
  static BodyWriter headWithAmount(int level, int options, byte[] name, long amount, boolean subtracts, int moreBytes) {
    int sign = amount != 0 && (amount < 0) != subtracts ? Wire.OPTION_SUBTRACT : 0;
    return head(level, options | sign, name, 8 + moreBytes).u64(Math.abs(amount));
  }

  /** Reads a reply that has only a stamp. */
  static Void confirmed(Frame frame) {
    frame.body().stamp();
    return frame.body().finish(null);
  }

  private static <T> Request<T> read(int opcode, int level, int options, byte[] key, Function<Frame, T> reader) {
    byte[] body = head(level, options, key, 0).finish();
    return new Request<>(opcode, Request.Kind.READ, body, Request.Target.key(key), reader);
  }

  private static <V> Optional<V> value(Frame frame, Function<BodyReader, V> rest) {
    BodyReader body = frame.body();
    body.stamp();
    return body.finish(frame.has(Wire.FLAG_ABSENT) ? Optional.empty() : Optional.of(rest.apply(body)));
  }

  private static List<CounterPart> parts(Frame frame) {
    BodyReader body = frame.body();
    List<CounterPart> parts = new ArrayList<>();
    while (body.remaining() > 0) {
      Optional<Instant> expiresAt = Optional.of(body.u53()).filter(ms -> ms != 0).map(Instant::ofEpochMilli);
      parts.add(new CounterPart(body.i64(), expiresAt));
    }
    return parts.stream().sorted(Comparator.comparing(part -> part.expiresAt().orElse(Instant.MAX))).toList();
  }

  private static Version version(Frame frame) {
    BodyReader body = frame.body();
    Stamp stamp = body.stamp();
    if (frame.has(Wire.FLAG_ABSENT)) return body.finish(new Version(null, stamp, 0));
    boolean expires = frame.has(Wire.FLAG_EXPIRES);
    byte[] value = body.bytes(body.remaining() - (expires ? 8 : 0));
    return new Version(value, stamp, expires ? body.u53() : 0);
  }

  private static QuorumResult quorumResult(Frame frame) {
    BodyReader body = frame.body();
    boolean agreed = body.flag();
    boolean isAbsent = body.flag();
    int count = body.u16();
    Stamp stamp = body.stamp();
    byte[] winner = body.bytes(body.u32());
    if (isAbsent && winner.length > 0) throw new MalformedException("an absent winner with a value");
    // The newest version's expiry comes after the responses that refer to it.
    List<Function<Version, QuorumResult.Response>> responses = new ArrayList<>();
    for (int read = 0; read < count; read++) responses.add(response(body));
    Version newest = new Version(isAbsent ? null : winner, stamp, frame.has(Wire.FLAG_EXPIRES) ? body.u53() : 0);
    return body.finish(new QuorumResult(newest, agreed, responses.stream().map(one -> one.apply(newest)).toList()));
  }

  /** Reads one response, which is complete once it is given the newest version. */
  private static Function<Version, QuorumResult.Response> response(BodyReader body) {
    int node = body.u16();
    int kind = body.u16();
    if (kind == 0) return newest -> new QuorumResult.Response(node, Optional.of(newest), Optional.empty());
    if (kind == 3) {
      MemDbException error = body.error();
      return newest -> new QuorumResult.Response(node, Optional.empty(), Optional.of(error));
    }
    if (kind > 3) throw new MalformedException("a response of kind " + kind);
    Stamp stamp = body.stamp();
    Version other = new Version(kind == 1 ? body.bytes(body.u32()) : null, stamp, 0);
    return newest -> new QuorumResult.Response(node, Optional.of(other), Optional.empty());
  }
}
