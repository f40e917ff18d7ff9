package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/**
 * The calls of a {@link SortedSetOf} as futures, which behave as those of {@link AsyncMemDb}.
 *
 * @param <T> the type of the elements: {@code String} or {@code byte[]}
 */
public final class AsyncSortedSetOf<T> extends AsyncCollectionOf {
  private final SortedSetCalls<T> calls;

  AsyncSortedSetOf(SortedSetCalls<T> calls) {
    super(calls);
    this.calls = calls;
  }

  /** As {@link SortedSetOf#asBytes}. */
  public AsyncSortedSetOf<byte[]> asBytes() {
    return new AsyncSortedSetOf<>(new SortedSetCalls<>(calls.home, calls.key, Elements.BYTES));
  }

  /** As {@link SortedSetOf#add}. */
  public CompletableFuture<Boolean> add(T member, double score, Option... options) {
    return Call.futureOf(() -> calls.add(member, score, options));
  }

  /** As {@link SortedSetOf#addMany}. */
  public CompletableFuture<Long> addMany(Map<T, Double> scores, Option... options) {
    return Call.futureOf(() -> calls.addMany(scores, options));
  }

  /** As {@link SortedSetOf#increment}. */
  public CompletableFuture<Double> increment(T member, double amount, Option... options) {
    return Call.futureOf(() -> calls.increment(member, amount, options));
  }

  /** As {@link SortedSetOf#delete}. */
  public CompletableFuture<Boolean> delete(T member, Option... options) {
    return Call.futureOf(() -> calls.delete(member, options));
  }

  /** As {@link SortedSetOf#deleteMany}. */
  public CompletableFuture<Long> deleteMany(Collection<T> members, Option... options) {
    return Call.futureOf(() -> calls.deleteMany(members, options));
  }

  /** As {@link SortedSetOf#deleteByScore}. */
  public CompletableFuture<Long> deleteByScore(double min, double max, Option... options) {
    return Call.futureOf(() -> calls.deleteByScore(min, max, options));
  }

  /** As {@link SortedSetOf#score}. */
  public CompletableFuture<OptionalDouble> score(T member, Option... options) {
    return Call.futureOf(() -> calls.score(member, options));
  }

  /** As {@link SortedSetOf#rank}. */
  public CompletableFuture<OptionalLong> rank(T member, Option... options) {
    return Call.futureOf(() -> calls.rank(member, options));
  }

  /** As {@link SortedSetOf#reverseRank}. */
  public CompletableFuture<OptionalLong> reverseRank(T member, Option... options) {
    return Call.futureOf(() -> calls.reverseRank(member, options));
  }

  /** As {@link SortedSetOf#countByScore}. */
  public CompletableFuture<Long> countByScore(double min, double max, Option... options) {
    return Call.futureOf(() -> calls.countByScore(min, max, options));
  }

  /** As {@link SortedSetOf#range}. */
  public CompletableFuture<List<ScoredMember<T>>> range(long first, long last, Option... options) {
    return Call.futureOf(() -> calls.range(first, last, options));
  }

  /** As {@link SortedSetOf#reverseRange}. */
  public CompletableFuture<List<ScoredMember<T>>> reverseRange(long first, long last, Option... options) {
    return Call.futureOf(() -> calls.reverseRange(first, last, options));
  }

  /** As {@link SortedSetOf#rangeByScore}. */
  public CompletableFuture<List<ScoredMember<T>>> rangeByScore(
      double min, double max, int offset, int limit, Option... options) {
    return Call.futureOf(() -> calls.rangeByScore(min, max, offset, limit, options));
  }

  /** As {@link SortedSetOf#reverseRangeByScore}. */
  public CompletableFuture<List<ScoredMember<T>>> reverseRangeByScore(
      double min, double max, int offset, int limit, Option... options) {
    return Call.futureOf(() -> calls.reverseRangeByScore(min, max, offset, limit, options));
  }

  /** As {@link SortedSetOf#popMin}. */
  public CompletableFuture<Optional<ScoredMember<T>>> popMin(Option... options) {
    return Call.futureOf(() -> calls.popMin(options));
  }

  /** As {@link SortedSetOf#popMax}. */
  public CompletableFuture<Optional<ScoredMember<T>>> popMax(Option... options) {
    return Call.futureOf(() -> calls.popMax(options));
  }
}
