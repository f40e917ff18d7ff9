package memdb.client;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;

/** Lists the keys of a range and deletes them, one step after the other. Its result is their number. */
final class DeleteRange extends Call<Long> {
  private static final int KEYS_PER_STEP = 1000;

  /** Its call succeeds with a result or an error for each key. */
  interface Deletion extends Function<List<byte[]>, Call<List<KeyResult<Void>>>> {}

  private final Range range;
  private final Option[] ofListing;
  private final Deletion deleteMany;
  private final Deletion dropSpaces;
  private final DeletedParts parts;
  /** True during a first listing, which only looks for a slip in the bounds. */
  private boolean isChecking;
  private RangeCursor rows;
  /** Null unless the nodes have no room for the index of a range. */
  private Cursor<byte[]> unordered;
  private List<byte[]> keys = new ArrayList<>();
  private Call<?> running;
  private long count;

  DeleteRange(Engine engine, Range range, Option[] options, Deletion deleteMany,
      Deletion dropSpaces) {
    super(engine);
    parts = new DeletedParts(Arguments.given("range", range));
    isChecking = parts.needsKeys();
    this.range = range;
    this.deleteMany = deleteMany;
    this.dropSpaces = dropSpaces;
    ofListing = Arrays.stream(options).filter(option -> !(option instanceof Consistency)).toArray(Option[]::new);
    rows = new RangeCursor(engine, range.withoutValues(), ofListing);
  }

  @Override
  void start() {
    if (unordered != null) run(unordered.nextCall(), this::onKey);
    else run(rows.nextCall(), row -> onKey(row.map(RangeRow::keyBytes)));
  }

  @Override
  void abort() {
    running.abortInside();
  }

  private <T> void run(Call<T> call, Consumer<T> onSuccess) {
    running = call;
    if (engine.isClosing) stop(Failures.closed());
    else call.startInside(onSuccess, this::onFailure);
  }

  private void onKey(Optional<byte[]> key) {
    if (isChecking) {
      check(key);
      return;
    }
    key.filter(this::isInRange).ifPresent(keys::add);
    if (key.isPresent() && keys.size() < KEYS_PER_STEP) {
      start();
      return;
    }
    run(deleteMany.apply(keys), results -> onDeleted(results, key.isEmpty(), true));
    keys = new ArrayList<>();
  }

  private void check(Optional<byte[]> key) {
    if (key.isEmpty()) {
      isChecking = false;
      rows = new RangeCursor(engine, range.withoutValues(), ofListing);
      unordered = null;
    }
    key.filter(this::isInRange).map(parts::refusalOf).ifPresentOrElse(this::fail, this::start);
  }

  /**
   * A listing in no order has the keys of all databases. A stored key may be the client's prefix alone, which no call
   * can name.
   */
  private boolean isInRange(byte[] key) {
    return key.length != 0
        && KeyPrefix.databaseOf(key) == 0
        && Arrays.compareUnsigned(key, range.start) >= 0
        && (range.end == null || Arrays.compareUnsigned(key, range.end) < 0);
  }

  private void onDeleted(List<KeyResult<Void>> results, boolean isLast, boolean mayHaveSpaces) {
    List<MemDbException> errors = results.stream().flatMap(result -> result.error().stream()).toList();
    count += results.size() - errors.size();
    // A lock or a space refuses a deletion as WRONG_TYPE. A lock also refuses to be dropped, and stays.
    List<byte[]> refused = results.stream()
        .filter(result -> result.error().filter(error -> error.code() == ErrorCode.WRONG_TYPE).isPresent())
        .map(KeyResult::keyBytes)
        .toList();
    Optional<MemDbException> worst = errors.stream()
        .filter(error -> error.code() != ErrorCode.WRONG_TYPE)
        .max(Comparator.comparing(one -> one.outcome() == Outcome.UNKNOWN));
    if (worst.isPresent()) stop(worst.orElseThrow());
    else if (mayHaveSpaces && !refused.isEmpty()) {
      run(dropSpaces.apply(refused), dropped -> onDeleted(dropped, isLast, false));
    } else if (isLast) succeed(count);
    else start();
  }

  /** A full node has no room for an index, and that is when deleting matters most. */
  private void onFailure(MemDbException error) {
    if (error.code() != ErrorCode.MEMORY_FULL || unordered != null) {
      stop(error);
      return;
    }
    unordered = new Scan<>(engine, Wire.SCAN, range.prefix, ofListing, key -> key);
    keys.clear();
    start();
  }

  private void stop(MemDbException error) {
    fail(Failures.partlyDeleted(error, count));
  }
}
