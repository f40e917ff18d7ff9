package memdb.client;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** Builds the calls of a {@link Keyspace}. Every method throws MemDbException for invalid arguments. */
abstract class KeyCalls {
  final Engine engine;

  KeyCalls(Engine engine) {
    this.engine = engine;
  }

  abstract Call<Optional<String>> get(byte[] key, Option[] options);

  abstract Call<Optional<byte[]>> getBytes(byte[] key, Option[] options);

  abstract Call<Version> getVersion(byte[] key, Option[] options);

  abstract Call<Boolean> contains(byte[] key, Option[] options);

  abstract Call<Void> set(byte[] key, byte[] value, Option[] options);

  abstract Call<Void> delete(byte[] key, Option[] options);

  abstract Call<Boolean> cas(byte[] key, byte[] expected, byte[] next, Option[] options);

  abstract Call<CasResult> compareAndSet(byte[] key, byte[] expected, byte[] next, Option[] options);

  abstract Call<ChangeResult> change(byte[] key, Change change, Option[] options);

  abstract Call<Long> deleteRange(Range range, Option[] options);

  abstract RangeCursor range(Range range, Option[] options);

  abstract <T> Cursor<T> keys(byte[] prefix, Option[] options, Function<byte[], T> convert);

  /** {@code convert} makes the values of a read. */
  abstract <V> Call<List<KeyResult<V>>> batch(Batch.Verb verb, List<Batch.Item> items, Choices choices,
      Function<byte[], V> convert);

  /** The name under which a key is stored. A null or empty key stays as it is. */
  abstract byte[] stored(byte[] key);

  /** Where its collections are. */
  abstract Home home();

  final Call<List<KeyResult<String>>> getMany(Collection<String> keys, Option[] options) {
    return getMany(keys, Elements.TEXT, options);
  }

  final Call<List<KeyResult<byte[]>>> getManyBytes(Collection<byte[]> keys, Option[] options) {
    return getMany(keys, Elements.BYTES, options);
  }

  final Call<List<KeyResult<Void>>> setMany(Map<String, String> entries, Option[] options) {
    return setMany(Arguments.given("map of entries", entries).entrySet(), Elements.TEXT, options);
  }

  final Call<List<KeyResult<Void>>> setManyBytes(Collection<Map.Entry<byte[], byte[]>> entries, Option[] options) {
    return setMany(Arguments.given("collection of entries", entries), Elements.BYTES, options);
  }

  final <K> Call<List<KeyResult<Void>>> deleteMany(Collection<K> keys, Function<K, byte[]> copy, Option[] options) {
    return batch(Batch.Verb.DELETE, itemsOf(keys, copy), new Choices("deleteMany", Choices.CONSISTENCY, options), value ->
        null);
  }

  final HashCalls<String> hash(byte[] key) {
    return new HashCalls<>(home(), stored(key), Elements.TEXT);
  }

  final SetCalls<String> setOf(byte[] key) {
    return new SetCalls<>(home(), stored(key), Elements.TEXT);
  }

  final SortedSetCalls<String> sortedSet(byte[] key) {
    return new SortedSetCalls<>(home(), stored(key), Elements.TEXT);
  }

  final ListCalls<String> list(byte[] key) {
    return new ListCalls<>(home(), stored(key), Elements.TEXT);
  }

  final <K> List<Batch.Item> itemsOf(Collection<K> keys, Function<K, byte[]> copy) {
    List<Batch.Item> items = new ArrayList<>();
    for (K key : Arguments.given("collection of keys", keys)) {
      items.add(new Batch.Item(stored(copy.apply(Arguments.given("key", key))), null));
    }
    return items;
  }

  private <K> Call<List<KeyResult<K>>> getMany(Collection<K> keys, Elements<K> elements, Option[] options) {
    return batch(Batch.Verb.GET, itemsOf(keys, elements.name()), new Choices("getMany", Choices.CONSISTENCY, options),
        elements.decode());
  }

  private <K> Call<List<KeyResult<Void>>> setMany(Collection<Map.Entry<K, K>> entries, Elements<K> elements, Option[] options) {
    List<Batch.Item> items = new ArrayList<>();
    for (Map.Entry<K, K> entry : entries) {
      byte[] key = elements.name().apply(Arguments.given("key", Arguments.given("entry", entry).getKey()));
      items.add(new Batch.Item(stored(key), elements.value().apply(Arguments.given("value", entry.getValue()))));
    }
    return batch(Batch.Verb.SET, items, new Choices("setMany", Choices.CONSISTENCY_AND_TTL, options), value -> null);
  }
}
