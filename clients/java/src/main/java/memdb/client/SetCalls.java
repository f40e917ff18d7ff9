package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Builds the calls of {@link SetOf} and {@link AsyncSetOf}. */
final class SetCalls<T> extends CollectionCalls<T> {
  SetCalls(Home home, byte[] key, Elements<T> elements) {
    super(home, key, elements, "scard");
  }

  Call<Boolean> add(T member, Option[] options) {
    return execute(command("sadd").element(member), Resp::bool, options);
  }

  Call<Long> addMany(Collection<T> members, Option[] options) {
    return executeUnlessEmpty(command("sadd").elements(members), options);
  }

  Call<Boolean> delete(T member, Option[] options) {
    return execute(command("srem").element(member), Resp::bool, options);
  }

  Call<Long> deleteMany(Collection<T> members, Option[] options) {
    return executeUnlessEmpty(command("srem").elements(members), options);
  }

  Call<Boolean> contains(T member, Option[] options) {
    return query(command("sismember").element(member), Resp::bool, options);
  }

  Call<Set<T>> getAll(Option[] options) {
    return query(command("smembers"), reply -> {
      Set<T> all = new TreeSet<>(elements.order());
      all.addAll(elementList(reply));
      return all;
    }, options);
  }

  Call<Optional<T>> pop(Option[] options) {
    return execute(command("spop"), this::optionalElement, options);
  }

  Call<List<T>> popMany(int count, Option[] options) {
    return execute(command("spop").count("count", count), this::elementList, options);
  }

  Cursor<T> scan(Option[] options) {
    return scanMembers("sscan", this::elementList, options);
  }
}
