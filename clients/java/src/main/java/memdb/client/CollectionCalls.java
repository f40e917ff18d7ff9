package memdb.client;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** Builds the calls on one collection, as {@link Calls} does for keys. Each is one Redis command. */
abstract class CollectionCalls<T> {
  final Home home;
  final byte[] key;
  final Elements<T> elements;
  private final String sizeCommand;

  CollectionCalls(Home home, byte[] key, Elements<T> elements, String sizeCommand) {
    this.home = home;
    this.key = Arguments.key(key).clone();
    this.elements = elements;
    this.sizeCommand = sizeCommand;
  }

  Call<Long> size(Option[] options) {
    return query(command(sizeCommand), Resp::integer, options);
  }

  Call<Boolean> clear(Option[] options) {
    return execute(command("del"), Resp::bool, options);
  }

  Call<Boolean> expire(Duration ttl, Option[] options) {
    return execute(command("pexpire").add(Arguments.ttlMs(ttl)), Resp::bool, options);
  }

  Call<Boolean> expireAt(Instant deadline, Option[] options) {
    return execute(command("pexpireat").add(Arguments.deadlineMs(deadline)), Resp::bool, options);
  }

  Call<Boolean> persist(Option[] options) {
    return execute(command("persist"), Resp::bool, options);
  }

  Call<Optional<Instant>> expiresAt(Option[] options) {
    Function<Resp, Optional<Instant>> read =
        reply -> Optional.of(reply.integer()).filter(ms -> ms >= 0).map(Instant::ofEpochMilli);
    return query(command("pexpiretime"), read, options);
  }

  final Command<T> command(String name) {
    return new Command<>(name, key, elements);
  }

  final <R> Call<R> query(Command<T> command, Function<Resp, R> read, Option[] options) {
    return home.query(command, read, timeoutMs(options));
  }

  final <R> Call<R> execute(Command<T> command, Function<Resp, R> read, Option[] options) {
    return home.execute(command, read, timeoutMs(options));
  }

  /** A write that counts elements. Redis refuses one without any, so that is not sent. */
  final Call<Long> executeUnlessEmpty(Command<T> command, Option[] options) {
    return command.hasArguments() ? execute(command, Resp::integer, options) : known(0L, options);
  }

  /** A call whose result needs no request. */
  final <R> Call<R> known(R result, Option[] options) {
    timeoutMs(options);
    return new Call<>(home.engine()) {
      @Override
      void start() {
        succeed(result);
      }

      @Override
      void abort() {
        throw new IllegalStateException("invariant: a call that has ended is aborted");
      }
    };
  }

  /** Iterates with HSCAN, SSCAN or ZSCAN. */
  final <R> Cursor<R> scanMembers(String name, Function<Resp, List<R>> read, Option[] options) {
    Function<Resp, CollectionScan.Page<R>> readPage = reply -> {
      long next = reply.cursor();
      return new CollectionScan.Page<>(read.apply(reply), next);
    };
    return home.scan(
        (cursor, count) -> new CollectionScan.Ask<>(command(name).add(cursor).word("count").add(count), readPage),
        timeoutMs(options));
  }

  final T element(Resp reply) {
    return elements.decode().apply(reply.bytes());
  }

  final Optional<T> optionalElement(Resp reply) {
    return reply.optional(this::element);
  }

  final List<T> elementList(Resp reply) {
    return reply.list(this::element);
  }

  final long timeoutMs(Option[] options) {
    return new Choices("A collection", Choices.TIMEOUT, options).timeoutMsOr(home.engine().settings.timeoutMs());
  }
}
