package memdb.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;

/** A call about many keys. It ends when every key has a result or an error of its own. */
final class Batch<V> extends Call<List<KeyResult<V>>> {
  enum Verb { GET, SET, DELETE }

  /** One key of the batch and its progress. */
  static final class Item {
    final byte[] key;
    /** Null unless it is set. */
    final byte[] value;
    /** Null before it is first routed. */
    Place place;
    private int index;

    Item(byte[] key, byte[] value) {
      this.key = key;
      this.value = value;
    }

    /** Null unless it must be refused. {@code isLimited}: it is written to the main store, where keys are shorter. */
    MemDbException problem(boolean isLimited) {
      if (key.length == 0 || key.length > (isLimited ? Wire.KEY_BYTES_MAX : Wire.STORED_KEY_BYTES_MAX)) {
        return Failures.keyLength(key.length);
      }
      return value != null && value.length > Wire.VALUE_BYTES_MAX ? Failures.valueTooLarge() : null;
    }
  }

  final Verb verb;
  final boolean isWrite;
  final Consistency consistency;
  final Expiry expiry;
  /** What aborts each operation or call that carries keys of this batch, or has done so. */
  private final List<Runnable> aborts = new ArrayList<>();
  private final long timeoutMs;
  private final List<Item> items;
  private final Function<byte[], V> convert;
  private final List<KeyResult<V>> results;
  private int missing;
  private boolean failsWithKeys = true;

  Batch(Engine engine, Verb verb, List<Item> items, Choices choices, Function<byte[], V> convert) {
    super(engine);
    this.verb = verb;
    isWrite = verb != Verb.GET;
    this.items = items;
    this.convert = convert;
    consistency = choices.consistencyOr(engine.settings.consistency());
    timeoutMs = choices.timeoutMsOr(engine.settings.timeoutMs());
    expiry = choices.expiry;
    results = new ArrayList<>(Collections.nCopies(items.size(), null));
    missing = items.size();
    for (int index = 0; index < items.size(); index++) items.get(index).index = index;
  }

  /** Makes the call succeed with its results, whatever they are. */
  Batch<V> withoutFailing() {
    failsWithKeys = false;
    return this;
  }

  @Override
  void start() {
    boolean isSerial = isWrite && consistency == Consistency.SERIAL;
    List<Item> sound = failWhere(item -> item.problem(isSerial || verb == Verb.SET));
    if (isSerial) sound.forEach(this::writeSerially);
    else if (!sound.isEmpty()) engine.dispatcher.start(new BatchOperation(this, timeoutMs, sound));
  }

  /** A frame of a batch has no room for ids, without which a write could not take effect exactly once. */
  private void writeSerially(Item item) {
    SerialRequest<Void> request = verb == Verb.SET
        ? SerialRequest.set(item.key, item.value, expiry) : SerialRequest.delete(item.key);
    SerialCall<Void> call = new SerialCall<>(engine, request, timeoutMs);
    // The attempts of the call count instead.
    engine.counts.operations--;
    aborts.add(call::abortInside);
    call.startInside(
        done -> settle(item, new KeyResult<>(shownKey(item), null, null)),
        error -> settle(item, new KeyResult<>(shownKey(item), null, error)));
  }

  void add(Operation<?> operation) {
    aborts.add(() -> engine.dispatcher.abort(operation));
  }

  @Override
  void abort() {
    List.copyOf(aborts).forEach(Runnable::run);
  }

  @Override
  void refuse(MemDbException reason) {
    failWhere(item -> reason);
  }

  /** {@code value} is null for a write, and for an absent key. */
  void succeedItem(Item item, byte[] value) {
    engine.counts.succeeded++;
    settle(item, new KeyResult<>(shownKey(item), value == null ? null : convert.apply(value), null));
  }

  void failItem(Item item, MemDbException error) {
    engine.counts.failed(error);
    settle(item, new KeyResult<>(shownKey(item), null, error));
  }

  /** Counts the keys, fails those that have a problem, and returns the others. */
  private List<Item> failWhere(Function<Item, MemDbException> problemOf) {
    engine.counts.operations += items.size();
    if (items.isEmpty()) succeed(List.of());
    List<Item> sound = new ArrayList<>();
    for (Item item : items) {
      MemDbException problem = problemOf.apply(item);
      if (problem == null) sound.add(item);
      else failItem(item, problem);
    }
    return sound;
  }

  private byte[] shownKey(Item item) {
    return engine.settings.prefix().shown(item.key);
  }

  private void settle(Item item, KeyResult<V> result) {
    if (results.set(item.index, result) != null) {
      throw new IllegalStateException("invariant: a key of a batch ended twice");
    }
    if (--missing != 0) return;
    MemDbException error = failsWithKeys ? KeyResult.failureOf(results, isWrite) : null;
    if (error == null) succeed(Collections.unmodifiableList(results));
    else fail(error);
  }
}
