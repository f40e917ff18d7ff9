package memdb.client;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;

/** Builds one Redis command on a key as a query or an execute. Invalid arguments throw MemDbException. */
final class Command<T> {
  /** The length of the fields between the stamp and the RESP reply. */
  private static final int REPLY_FIELDS_BYTES = 12;

  final List<byte[]> words = new ArrayList<>();
  private final byte[] key;
  private final Elements<T> elements;

  Command(String name, byte[] key, Elements<T> elements) {
    this(List.of(name), key, elements);
  }

  Command(List<String> wordsBeforeKey, byte[] key, Elements<T> elements) {
    this.key = key;
    this.elements = elements;
    wordsBeforeKey.forEach(this::word);
    words.add(key);
  }

  /** Whether anything follows the key. */
  boolean hasArguments() {
    return words.size() > 2;
  }

  Command<T> word(String word) {
    words.add(Arguments.bytes(word));
    return this;
  }

  Command<T> add(long number) {
    return word(Long.toString(number));
  }

  Command<T> count(String name, int count) {
    return add(Arguments.within(name, count, 0, Integer.MAX_VALUE));
  }

  Command<T> score(double score) {
    if (Double.isNaN(score)) throw Failures.badArgument("A score must be a number, not NaN.");
    return word(Double.toString(score));
  }

  /** A field or a member. */
  Command<T> element(T element) {
    return element(element, elements.name());
  }

  Command<T> element(T element, Function<T, byte[]> encode) {
    words.add(Arguments.value(encode.apply(Arguments.given("element", element))));
    return this;
  }

  /** An element of a list, or the value of a field. */
  Command<T> value(T value) {
    return element(value, elements.value());
  }

  Command<T> values(Collection<T> many) {
    Arguments.given("collection of elements", many).forEach(this::value);
    return this;
  }

  Command<T> elements(Collection<T> many) {
    Arguments.given("collection of elements", many).forEach(this::element);
    return this;
  }

  <R> Request<Answer<R>> query(Function<Resp, R> read) {
    byte[] commands = Words.encode(List.of(words));
    byte[] body = KeyRequests.head(Consistency.SERIAL.level, 0, key, commands.length).bytes(commands).finish();
    Function<Frame, R> reader = resultReader((stamp, reply) -> read.apply(reply));
    return new Request<>(
        Wire.QUERY, Request.Kind.QUESTION, body, Request.Target.key(key), frame -> answer(frame, reader));
  }

  <R> SerialRequest<R> execute(Function<Resp, R> read) {
    return executeStamped((stamp, reply) -> read.apply(reply));
  }

  /** {@code read} also gets the stamp that the key has after the command. */
  <R> SerialRequest<R> executeStamped(BiFunction<Stamp, Resp, R> read) {
    return SerialRequest.execute(key, Words.encode(List.of(words)), resultReader(read));
  }

  /** Reads the reply to one command. {@code reader} gets the unread frame, unless the RESP reply is an error. */
  static <R> Answer<R> answer(Frame frame, Function<Frame, R> reader) {
    BodyReader body = frame.body().fork();
    body.stamp();
    boolean isApplied = body.flag();
    body.zeros(3);
    if (body.u32() != 1 || body.u32() != body.remaining()) throw new MalformedException("not one reply to one command");
    String error = new Resp(body).error();
    if (error != null) return body.finish(new Answer<>(null, isApplied, CommandErrors.of(error)));
    return frame.body().finish(new Answer<>(reader.apply(frame), isApplied, null));
  }

  private static <R> Function<Frame, R> resultReader(BiFunction<Stamp, Resp, R> read) {
    return frame -> {
      Stamp stamp = frame.body().stamp();
      frame.body().skip(REPLY_FIELDS_BYTES);
      return read.apply(stamp, new Resp(frame.body()));
    };
  }
}
