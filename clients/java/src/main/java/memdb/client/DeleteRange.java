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

  private final Range range;
  private final Option[] ofListing;
  private final Function<List<byte[]>, DeleteMany> deleteMany;
  private final Function<List<byte[]>, DeleteMany> dropSpaces;
  private final DeletedParts parts;
  /** True during a first listing, which only looks for a slip in the bounds. */
  private boolean isChecking;
  private RangeCursor rows;
  /** Null unless the nodes have no room for the index of a range. */
  private Cursor<byte[]> unordered;
  private List<byte[]> keys = new ArrayList<>();
  private Call<?> running;
  private long count;

  DeleteRange(Engine engine, Range range, Option[] options, Function<List<byte[]>, DeleteMany> deleteMany,
      Function<List<byte[]>, DeleteMany> dropSpaces) {
    super(engine);
    if (Arguments.given("range", range).prefix.length == 0 && range.start.length == 0 && range.end == null) {
      throw Failures.badArgument("deleteRange needs a prefix, a start or an end, so that no slip deletes all keys.");
    }
    if (range.limit != Long.MAX_VALUE || range.delimiter.length != 0 || !range.cursor.isEmpty()) {
      throw Failures.badArgument("deleteRange deletes a whole range, and takes no limit, delimiter or cursor.");
    }
    if (range.hasEmptyBound) {
      throw Failures.badArgument("The prefix or start of deleteRange is empty. Leave it out if the range has none.");
    }
    if (isOutside(range.start, range.prefix) || isOutside(range.end, range.prefix)) {
      throw Failures.badArgument("A bound of deleteRange lies outside its prefix. The start and the end are whole keys.");
    }
    parts = new DeletedParts(range);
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
    run(deleteMany.apply(keys).withoutFailing(), results -> onDeleted(results, key.isEmpty(), true));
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

  private static boolean isOutside(byte[] bound, byte[] prefix) {
    if (bound == null || bound.length == 0) return false;
    return !Arrays.equals(bound, 0, Math.min(bound.length, prefix.length), prefix, 0, prefix.length);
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
      run(dropSpaces.apply(refused).withoutFailing(), dropped -> onDeleted(dropped, isLast, false));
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

  /** Once a key is deleted, the call has had an effect, whatever has become of its last step. */
  private void stop(MemDbException error) {
    String message = "At least " + count + " of the keys are deleted; call deleteRange again for the rest.";
    String node = error.node().orElse(null);
    if (count == 0) fail(error);
    else fail(new MemDbException(error.code(), message, Outcome.UNKNOWN, error.isRetryable(), node, error));
  }
}
