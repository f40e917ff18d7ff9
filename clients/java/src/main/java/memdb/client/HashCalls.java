package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Builds the calls of {@link HashOf} and {@link AsyncHashOf}. */
final class HashCalls<T> extends CollectionCalls<T> {
  HashCalls(Home home, byte[] key, Elements<T> elements) {
    super(home, key, elements, "hlen");
  }

  Call<Optional<T>> get(T field, Option[] options) {
    return query(command("hget").element(field), this::optionalElement, options);
  }

  Call<List<Optional<T>>> getMany(Collection<T> fields, Option[] options) {
    Command<T> command = command("hmget").elements(fields);
    if (!command.hasArguments()) return known(List.of(), options);
    return query(command, reply -> reply.list(this::optionalElement), options);
  }

  Call<Map<T, T>> getAll(Option[] options) {
    return query(command("hgetall"), reply -> {
      Map<T, T> all = new TreeMap<>(elements.order());
      for (Map.Entry<T, T> entry : entries(reply)) all.put(entry.getKey(), entry.getValue());
      return all;
    }, options);
  }

  Call<Boolean> contains(T field, Option[] options) {
    return query(command("hexists").element(field), Resp::bool, options);
  }

  Call<Boolean> set(T field, T value, Option[] options) {
    return execute(command("hset").element(field).value(value), Resp::bool, options);
  }

  Call<Long> setMany(Map<T, T> entries, Option[] options) {
    Command<T> command = command("hset");
    Arguments.given("map of entries", entries).forEach((field, value) -> command.element(field).value(value));
    return executeUnlessEmpty(command, options);
  }

  Call<Boolean> setIfAbsent(T field, T value, Option[] options) {
    return execute(command("hsetnx").element(field).value(value), Resp::bool, options);
  }

  Call<Long> increment(T field, long amount, Option[] options) {
    return execute(command("hincrby").element(field).add(amount), Resp::integer, options);
  }

  Call<Boolean> delete(T field, Option[] options) {
    return execute(command("hdel").element(field), Resp::bool, options);
  }

  Call<Long> deleteMany(Collection<T> fields, Option[] options) {
    return executeUnlessEmpty(command("hdel").elements(fields), options);
  }

  Cursor<Map.Entry<T, T>> scan(Option[] options) {
    return scanMembers("hscan", this::entries, options);
  }

  private List<Map.Entry<T, T>> entries(Resp reply) {
    return reply.pairs(pair -> Map.entry(element(pair), element(pair)));
  }
}
