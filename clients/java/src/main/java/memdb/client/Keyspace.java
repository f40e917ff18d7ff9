package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The calls on keys and collections that the main store, {@link MemDb}, and each {@link Space} have. */
public abstract class Keyspace {
  private final KeyCalls calls;

  Keyspace(KeyCalls calls) {
    this.calls = calls;
  }

  /** {@return the value as text, or nothing where the key has none} Bytes that are not UTF-8 come as U+FFFD. */
  public Optional<String> get(String key, Option... options) {
    return calls.get(Arguments.bytes(key), options).await();
  }

  /** {@return the value, or nothing where the key has none} */
  public Optional<byte[]> getBytes(String key, Option... options) {
    return getBytes(Arguments.bytes(key), options);
  }

  /** As {@link #getBytes(String, Option...)}, for a key of any bytes. */
  public Optional<byte[]> getBytes(byte[] key, Option... options) {
    return calls.getBytes(key, options).await();
  }

  /** {@return what the key holds, with the stamp of that version and when it expires} */
  public Version getVersion(String key, Option... options) {
    return getVersion(Arguments.bytes(key), options);
  }

  /** As {@link #getVersion(String, Option...)}, for a key of any bytes. */
  public Version getVersion(byte[] key, Option... options) {
    return calls.getVersion(key, options).await();
  }

  /** {@return whether the key has a value} */
  public boolean contains(String key, Option... options) {
    return contains(Arguments.bytes(key), options);
  }

  /** As {@link #contains(String, Option...)}, for a key of any bytes. */
  public boolean contains(byte[] key, Option... options) {
    return calls.contains(key, options).await();
  }

  /**
   * Stores the value under the key. It takes a {@link Consistency}, and {@link Option#ttl} or {@link Option#expiresAt}.
   * A failure of unknown outcome means that the value may have been stored, or may yet be.
   */
  public void set(String key, String value, Option... options) {
    set(Arguments.bytes(key), Arguments.valueBytes(value), options);
  }

  /** As {@link #set(String, String, Option...)}, for a value of any bytes. */
  public void set(String key, byte[] value, Option... options) {
    set(Arguments.bytes(key), value, options);
  }

  /** As {@link #set(String, String, Option...)}, for a key and a value of any bytes. */
  public void set(byte[] key, byte[] value, Option... options) {
    calls.set(key, value, options).await();
  }

  /** Deletes the key. An absent key is no failure. */
  public void delete(String key, Option... options) {
    delete(Arguments.bytes(key), options);
  }

  /** As {@link #delete(String, Option...)}, for a key of any bytes. */
  public void delete(byte[] key, Option... options) {
    calls.delete(key, options).await();
  }

  /**
   * Sets the key if it holds what is expected. The call is linearizable, and the key is a serial key from then on. It
   * takes {@link Option#ttl} or {@link Option#expiresAt}.
   *
   * @param expected the value that the key must have; null where it must have none
   * @param next the new value; null deletes the key
   * @return whether the key was changed; a comparison that fails is no failure
   */
  public boolean cas(String key, String expected, String next, Option... options) {
    return cas(Arguments.bytes(key), Arguments.comparedBytes(expected), Arguments.valueBytes(next), options);
  }

  /** As {@link #cas(String, String, String, Option...)}, with bytes. */
  public boolean cas(byte[] key, byte[] expected, byte[] next, Option... options) {
    return calls.cas(key, expected, next, options).await();
  }

  /** As {@link #cas(String, String, String, Option...)}, and returns what the key held instead, and its stamp. */
  public CasResult compareAndSet(String key, String expected, String next, Option... options) {
    return compareAndSet(Arguments.bytes(key), Arguments.comparedBytes(expected), Arguments.valueBytes(next), options);
  }

  /** As {@link #compareAndSet(String, String, String, Option...)}, with bytes. */
  public CasResult compareAndSet(byte[] key, byte[] expected, byte[] next, Option... options) {
    return calls.compareAndSet(key, expected, next, options).await();
  }

  /**
   * Changes the key in one linearizable step, and returns its previous value. When the answer is lost and others have
   * changed the key since, the failure is {@link ErrorCode#OPERATION_FORGOTTEN}, and {@link MemDb#resolve} says that the
   * change was made.
   */
  public ChangeResult change(String key, Change change, Option... options) {
    return change(Arguments.bytes(key), change, options);
  }

  /** As {@link #change(String, Change, Option...)}, for a key of any bytes. */
  public ChangeResult change(byte[] key, Change change, Option... options) {
    return calls.change(key, change, options).await();
  }

  /**
   * {@return a result for each key, in their order} If a key fails, so does the call, and
   * {@link MemDbException#results} has the results of all keys.
   */
  public List<KeyResult<String>> getMany(Collection<String> keys, Option... options) {
    return calls.getMany(keys, options).await();
  }

  /** As {@link #getMany}, with bytes. */
  public List<KeyResult<byte[]>> getManyBytes(Collection<byte[]> keys, Option... options) {
    return calls.getManyBytes(keys, options).await();
  }

  /**
   * Stores many values, without atomicity and in no order. It takes the options of {@code set}.
   *
   * @return a result for each entry, in the order of the map; a key that fails makes the call fail
   */
  public List<KeyResult<Void>> setMany(Map<String, String> entries, Option... options) {
    return calls.setMany(entries, options).await();
  }

  /** As {@link #setMany}, with bytes. */
  public List<KeyResult<Void>> setManyBytes(Collection<Map.Entry<byte[], byte[]>> entries, Option... options) {
    return calls.setManyBytes(entries, options).await();
  }

  /**
   * Deletes many keys of any type, without atomicity. It takes the options of {@code delete}.
   *
   * @return a result for each key, in their order; a key that fails makes the call fail, as in {@link #getMany}
   */
  public List<KeyResult<Void>> deleteMany(Collection<String> keys, Option... options) {
    return calls.deleteMany(keys, Arguments::bytes, options).await();
  }

  /** As {@link #deleteMany}, with bytes. */
  public List<KeyResult<Void>> deleteManyBytes(Collection<byte[]> keys, Option... options) {
    return calls.deleteMany(keys, byte[]::clone, options).await();
  }

  /**
   * Deletes the keys of a range, which must have a prefix, a start or an end. It refuses an empty bound, one outside
   * the prefix or with a part of another type than the keys, and a prefix that ends inside a part. It works in steps of
   * up to 1,000 keys, each with its own timeout, and can be repeated after a failure. A key that is written meanwhile
   * may be deleted or may stay.
   *
   * @return the number of deleted keys
   */
  public long deleteRange(Range range, Option... options) {
    return calls.deleteRange(range, options).await();
  }

  /**
   * {@return the keys that begin with the prefix, in no particular order} The empty prefix asks for all. A key that
   * exists throughout the scan is listed once. One that is written or deleted meanwhile may be missing. A space lists its keys
   * in order, and from one moment.
   */
  public Cursor<String> keys(String prefix, Option... options) {
    return calls.keys(Arguments.bytes(prefix), options, Arguments::text);
  }

  /** As {@link #keys}, with bytes. */
  public Cursor<byte[]> keysBytes(byte[] prefix, Option... options) {
    return calls.keys(prefix, options, key -> key);
  }

  /**
   * {@return the keys of a range in the order of their bytes, with their values} Each is as a quorum {@code get} would
   * find it. In a space, all are from one moment. A timeout applies to each page.
   */
  public RangeCursor range(Range range, Option... options) {
    return calls.range(range, options);
  }

  /** {@return the hash at this key} No request is sent yet. */
  public HashOf<String> hash(String key) {
    return hash(Arguments.bytes(key));
  }

  /** As {@link #hash(String)}, for a key of any bytes. */
  public HashOf<String> hash(byte[] key) {
    return new HashOf<>(calls.hash(key));
  }

  /** {@return the set at this key} No request is sent yet. */
  public SetOf<String> setOf(String key) {
    return setOf(Arguments.bytes(key));
  }

  /** As {@link #setOf(String)}, for a key of any bytes. */
  public SetOf<String> setOf(byte[] key) {
    return new SetOf<>(calls.setOf(key));
  }

  /** {@return the sorted set at this key} No request is sent yet. */
  public SortedSetOf<String> sortedSet(String key) {
    return sortedSet(Arguments.bytes(key));
  }

  /** As {@link #sortedSet(String)}, for a key of any bytes. */
  public SortedSetOf<String> sortedSet(byte[] key) {
    return new SortedSetOf<>(calls.sortedSet(key));
  }

  /** {@return the list at this key} No request is sent yet. */
  public ListOf<String> list(String key) {
    return list(Arguments.bytes(key));
  }

  /** As {@link #list(String)}, for a key of any bytes. */
  public ListOf<String> list(byte[] key) {
    return new ListOf<>(calls.list(key));
  }
}
