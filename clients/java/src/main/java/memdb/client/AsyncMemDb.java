package memdb.client;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;

/**
 * The calls of a {@link MemDb} as futures. No method blocks. Concurrent calls share connections and socket writes, and
 * calls on one key take effect in the order in which they were made. Scans and watches have {@link Cursor#nextAsync}.
 *
 * <p>A future fails with a {@link MemDbException}, also for invalid arguments. It is completed on a small pool of the
 * client, and never on a thread that reads a connection. A callback may make blocking calls to the client. Run other
 * blocking work on your own executor, or it delays other callbacks.
 *
 * <p>Cancelling a future aborts its call, and so does {@code orTimeout}. The cause of the {@link CancellationException}
 * has the outcome. If the call has ended already, the future gets its result instead. The future of a batch gets its
 * results, with {@link ErrorCode#ABORTED} for the keys that had none yet.
 */
public final class AsyncMemDb {
  private final Calls calls;

  AsyncMemDb(Calls calls) {
    this.calls = calls;
  }

  /** As {@link Keyspace#get}. */
  public CompletableFuture<Optional<String>> get(String key, Option... options) {
    return Call.futureOf(() -> calls.get(Arguments.bytes(key), options));
  }

  /** As {@link Keyspace#getBytes(String, Option...)}. */
  public CompletableFuture<Optional<byte[]>> getBytes(String key, Option... options) {
    return Call.orRefusal(() -> getBytes(Arguments.bytes(key), options));
  }

  /** As {@link Keyspace#getBytes(byte[], Option...)}. */
  public CompletableFuture<Optional<byte[]>> getBytes(byte[] key, Option... options) {
    return Call.futureOf(() -> calls.getBytes(key, options));
  }

  /** As {@link Keyspace#getVersion(String, Option...)}. */
  public CompletableFuture<Version> getVersion(String key, Option... options) {
    return Call.orRefusal(() -> getVersion(Arguments.bytes(key), options));
  }

  /** As {@link Keyspace#getVersion(byte[], Option...)}. */
  public CompletableFuture<Version> getVersion(byte[] key, Option... options) {
    return Call.futureOf(() -> calls.getVersion(key, options));
  }

  /** As {@link Keyspace#contains(String, Option...)}. */
  public CompletableFuture<Boolean> contains(String key, Option... options) {
    return Call.orRefusal(() -> contains(Arguments.bytes(key), options));
  }

  /** As {@link Keyspace#contains(byte[], Option...)}. */
  public CompletableFuture<Boolean> contains(byte[] key, Option... options) {
    return Call.futureOf(() -> calls.contains(key, options));
  }

  /** As {@link QuorumGet#await}. */
  public CompletableFuture<QuorumResult> quorumGet(String key, Option... options) {
    return Call.orRefusal(() -> quorumGet(Arguments.bytes(key), options));
  }

  /** As {@link QuorumGet#await}. */
  public CompletableFuture<QuorumResult> quorumGet(byte[] key, Option... options) {
    return Call.futureOf(() -> calls.quorumGet(key, options));
  }

  /** As {@link Keyspace#set(String, String, Option...)}. */
  public CompletableFuture<Void> set(String key, String value, Option... options) {
    return Call.orRefusal(() -> set(Arguments.bytes(key), Arguments.valueBytes(value), options));
  }

  /** As {@link Keyspace#set(String, byte[], Option...)}. */
  public CompletableFuture<Void> set(String key, byte[] value, Option... options) {
    return Call.orRefusal(() -> set(Arguments.bytes(key), value, options));
  }

  /** As {@link Keyspace#set(byte[], byte[], Option...)}. */
  public CompletableFuture<Void> set(byte[] key, byte[] value, Option... options) {
    return Call.futureOf(() -> calls.set(key, value, options));
  }

  /** As {@link Keyspace#delete(String, Option...)}. */
  public CompletableFuture<Void> delete(String key, Option... options) {
    return Call.orRefusal(() -> delete(Arguments.bytes(key), options));
  }

  /** As {@link Keyspace#delete(byte[], Option...)}. */
  public CompletableFuture<Void> delete(byte[] key, Option... options) {
    return Call.futureOf(() -> calls.delete(key, options));
  }

  /** As {@link Keyspace#cas(String, String, String, Option...)}. */
  public CompletableFuture<Boolean> cas(String key, String expected, String next, Option... options) {
    return Call.orRefusal(() ->
        cas(Arguments.bytes(key), Arguments.comparedBytes(expected), Arguments.valueBytes(next), options));
  }

  /** As {@link Keyspace#cas(byte[], byte[], byte[], Option...)}. */
  public CompletableFuture<Boolean> cas(byte[] key, byte[] expected, byte[] next, Option... options) {
    return Call.futureOf(() -> calls.cas(key, expected, next, options));
  }

  /** As {@link Keyspace#compareAndSet(String, String, String, Option...)}. */
  public CompletableFuture<CasResult> compareAndSet(String key, String expected, String next, Option... options) {
    return Call.orRefusal(() ->
        compareAndSet(Arguments.bytes(key), Arguments.comparedBytes(expected), Arguments.valueBytes(next), options));
  }

  /** As {@link Keyspace#compareAndSet(byte[], byte[], byte[], Option...)}. */
  public CompletableFuture<CasResult> compareAndSet(byte[] key, byte[] expected, byte[] next, Option... options) {
    return Call.futureOf(() -> calls.compareAndSet(key, expected, next, options));
  }

  /** As {@link Keyspace#change(String, Change, Option...)}. */
  public CompletableFuture<ChangeResult> change(String key, Change change, Option... options) {
    return Call.orRefusal(() -> change(Arguments.bytes(key), change, options));
  }

  /** As {@link Keyspace#change(byte[], Change, Option...)}. */
  public CompletableFuture<ChangeResult> change(byte[] key, Change change, Option... options) {
    return Call.futureOf(() -> calls.change(key, change, options));
  }

  /** As {@link MemDb#resolve}. */
  public CompletableFuture<Resolution> resolve(String operationId, Option... options) {
    return Call.futureOf(() -> calls.resolve(operationId, options));
  }

  /** As {@link Keyspace#getMany}. */
  public CompletableFuture<List<KeyResult<String>>> getMany(Collection<String> keys, Option... options) {
    return Call.futureOf(() -> calls.getMany(keys, options));
  }

  /** As {@link Keyspace#getManyBytes}. */
  public CompletableFuture<List<KeyResult<byte[]>>> getManyBytes(Collection<byte[]> keys, Option... options) {
    return Call.futureOf(() -> calls.getManyBytes(keys, options));
  }

  /** As {@link Keyspace#setMany}. */
  public CompletableFuture<List<KeyResult<Void>>> setMany(Map<String, String> entries, Option... options) {
    return Call.futureOf(() -> calls.setMany(entries, options));
  }

  /** As {@link Keyspace#setManyBytes}. */
  public CompletableFuture<List<KeyResult<Void>>> setManyBytes(
      Collection<Map.Entry<byte[], byte[]>> entries, Option... options) {
    return Call.futureOf(() -> calls.setManyBytes(entries, options));
  }

  /** As {@link Keyspace#deleteMany}. */
  public CompletableFuture<List<KeyResult<Void>>> deleteMany(Collection<String> keys, Option... options) {
    return Call.futureOf(() -> calls.deleteMany(keys, Arguments::bytes, options));
  }

  /** As {@link Keyspace#deleteManyBytes}. */
  public CompletableFuture<List<KeyResult<Void>>> deleteManyBytes(Collection<byte[]> keys, Option... options) {
    return Call.futureOf(() -> calls.deleteMany(keys, byte[]::clone, options));
  }

  /** As {@link Keyspace#deleteRange}. */
  public CompletableFuture<Long> deleteRange(Range range, Option... options) {
    return Call.futureOf(() -> calls.deleteRange(range, options));
  }

  /** As {@link MemDb#counter(String)}. An invalid name throws at once. */
  public AsyncCounter counter(String name) {
    return counter(Arguments.bytes(name));
  }

  /** As {@link #counter(String)}, for a name of any bytes. */
  public AsyncCounter counter(byte[] name) {
    return new AsyncCounter(calls, name);
  }

  /** As {@link MemDb#counter(String, Option)}. Invalid arguments throw at once. */
  public AsyncCounter counter(String name, Option option) {
    return counter(Arguments.bytes(name), option);
  }

  /** As {@link #counter(String, Option)}, for a name of any bytes. */
  public AsyncCounter counter(byte[] name, Option option) {
    return new AsyncCounter(calls, name, option);
  }

  /** As {@link MemDb#counter(String, Option, Consistency)}. Invalid arguments throw at once. */
  public AsyncCounter counter(String name, Option expiry, Consistency consistency) {
    return counter(Arguments.bytes(name), expiry, consistency);
  }

  /** As {@link #counter(String, Option, Consistency)}, for a name of any bytes. */
  public AsyncCounter counter(byte[] name, Option expiry, Consistency consistency) {
    return new AsyncCounter(calls, name, expiry, consistency);
  }

  /** As {@link MemDb#lock(String, Option...)}. */
  public CompletableFuture<FencedLock> lock(String name, Option... options) {
    return Call.orRefusal(() -> lock(Arguments.bytes(name), options));
  }

  /** As {@link #lock(String, Option...)}, for a name of any bytes. */
  public CompletableFuture<FencedLock> lock(byte[] name, Option... options) {
    return Call.futureOf(() -> calls.lock(name, options));
  }

  /** As {@link MemDb#tryLock(String, Option...)}. */
  public CompletableFuture<Optional<FencedLock>> tryLock(String name, Option... options) {
    return Call.orRefusal(() -> tryLock(Arguments.bytes(name), options));
  }

  /** As {@link #tryLock(String, Option...)}, for a name of any bytes. */
  public CompletableFuture<Optional<FencedLock>> tryLock(byte[] name, Option... options) {
    return Call.futureOf(() -> calls.tryLock(name, options));
  }

  /** As {@link MemDb#claimPeriod(String, Duration, Option...)}. */
  public CompletableFuture<Boolean> claimPeriod(String name, Duration period, Option... options) {
    return Call.orRefusal(() -> claimPeriod(Arguments.bytes(name), period, options));
  }

  /** As {@link #claimPeriod(String, Duration, Option...)}, for a name of any bytes. */
  public CompletableFuture<Boolean> claimPeriod(byte[] name, Duration period, Option... options) {
    return Call.futureOf(() -> calls.claimPeriod(name, period, options));
  }

  /** As {@link Keyspace#hash(String)}. An invalid key throws at once. */
  public AsyncHashOf<String> hash(String key) {
    return hash(Arguments.bytes(key));
  }

  /** As {@link #hash(String)}, for a key of any bytes. */
  public AsyncHashOf<String> hash(byte[] key) {
    return new AsyncHashOf<>(calls.hash(key));
  }

  /** As {@link Keyspace#setOf(String)}. An invalid key throws at once. */
  public AsyncSetOf<String> setOf(String key) {
    return setOf(Arguments.bytes(key));
  }

  /** As {@link #setOf(String)}, for a key of any bytes. */
  public AsyncSetOf<String> setOf(byte[] key) {
    return new AsyncSetOf<>(calls.setOf(key));
  }

  /** As {@link Keyspace#sortedSet(String)}. An invalid key throws at once. */
  public AsyncSortedSetOf<String> sortedSet(String key) {
    return sortedSet(Arguments.bytes(key));
  }

  /** As {@link #sortedSet(String)}, for a key of any bytes. */
  public AsyncSortedSetOf<String> sortedSet(byte[] key) {
    return new AsyncSortedSetOf<>(calls.sortedSet(key));
  }

  /** As {@link Keyspace#list(String)}. An invalid key throws at once. */
  public AsyncListOf<String> list(String key) {
    return list(Arguments.bytes(key));
  }

  /** As {@link #list(String)}, for a key of any bytes. */
  public AsyncListOf<String> list(byte[] key) {
    return new AsyncListOf<>(calls.list(key));
  }
}
