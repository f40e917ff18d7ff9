package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Optional;

/** Builds the calls of {@link ListOf} and {@link AsyncListOf}. */
final class ListCalls<T> extends CollectionCalls<T> {
  ListCalls(Home home, byte[] key, Elements<T> elements) {
    super(home, key, elements, "llen");
  }

  Call<Long> pushFirst(T element, Option[] options) {
    return execute(command("lpush").value(element), Resp::integer, options);
  }

  Call<Long> pushLast(T element, Option[] options) {
    return execute(command("rpush").value(element), Resp::integer, options);
  }

  Call<Long> pushFirstMany(Collection<T> many, Option[] options) {
    return push(command("lpush").values(many), options);
  }

  Call<Long> pushLastMany(Collection<T> many, Option[] options) {
    return push(command("rpush").values(many), options);
  }

  Call<Optional<T>> popFirst(Option[] options) {
    return execute(command("lpop"), this::optionalElement, options);
  }

  Call<Optional<T>> popLast(Option[] options) {
    return execute(command("rpop"), this::optionalElement, options);
  }

  Call<List<T>> popFirstMany(int count, Option[] options) {
    return execute(command("lpop").count("count", count), this::elementList, options);
  }

  Call<List<T>> popLastMany(int count, Option[] options) {
    return execute(command("rpop").count("count", count), this::elementList, options);
  }

  Call<Optional<T>> get(long index, Option[] options) {
    return query(command("lindex").add(index), this::optionalElement, options);
  }

  Call<Void> set(long index, T element, Option[] options) {
    return execute(command("lset").add(index).value(element), Resp::status, options);
  }

  Call<List<T>> range(long first, long last, Option[] options) {
    return query(command("lrange").add(first).add(last), this::elementList, options);
  }

  Call<Void> trim(long first, long last, Option[] options) {
    return execute(command("ltrim").add(first).add(last), Resp::status, options);
  }

  Call<Long> delete(T element, Option[] options) {
    return execute(command("lrem").add(0).element(element, elements.compared()), Resp::integer, options);
  }

  Cursor<T> scan(Option[] options) {
    return home.scan(this::page, timeoutMs(options));
  }

  private CollectionScan.Ask<T> page(long first, int count) {
    return new CollectionScan.Ask<>(command("lrange").add(first).add(first + count - 1), reply -> {
      List<T> items = elementList(reply);
      return new CollectionScan.Page<>(items, items.size() < count ? 0 : first + count);
    });
  }

  private Call<Long> push(Command<T> command, Option[] options) {
    return command.hasArguments() ? execute(command, Resp::integer, options) : size(options);
  }
}
