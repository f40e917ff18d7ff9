package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalLong;

/**
 * Distinct members, ordered by their scores and then by their bytes. A range includes both bounds. Scores and bounds
 * may be infinite. Positions count from 0, and negative ones from the end, which is -1.
 *
 * @param <T> the type of the elements: {@code String} or {@code byte[]}
 */
public final class SortedSetOf<T> extends CollectionOf {
  private final SortedSetCalls<T> calls;

  SortedSetOf(SortedSetCalls<T> calls) {
    super(calls);
    this.calls = calls;
  }

  /** {@return the same sorted set, with elements of any bytes} */
  public SortedSetOf<byte[]> asBytes() {
    return new SortedSetOf<>(new SortedSetCalls<>(calls.home, calls.key, Elements.BYTES));
  }

  /** Adds a member or changes its score, and returns whether the member is new. */
  public boolean add(T member, double score, Option... options) {
    return calls.add(member, score, options).await();
  }

  /** Adds several members with their scores in one step, and returns how many are new. */
  public long addMany(Map<T, Double> scores, Option... options) {
    return calls.addMany(scores, options).await();
  }

  /** Adds to the score of a member, and returns the sum. An absent member starts at 0. */
  public double increment(T member, double amount, Option... options) {
    return calls.increment(member, amount, options).await();
  }

  /** Deletes a member, and returns whether it existed. */
  public boolean delete(T member, Option... options) {
    return calls.delete(member, options).await();
  }

  /** Deletes several members in one step, and returns how many existed. */
  public long deleteMany(Collection<T> members, Option... options) {
    return calls.deleteMany(members, options).await();
  }

  /** Deletes the members with a score from {@code min} to {@code max}, and returns their number. */
  public long deleteByScore(double min, double max, Option... options) {
    return calls.deleteByScore(min, max, options).await();
  }

  /** {@return the score of a member} */
  public OptionalDouble score(T member, Option... options) {
    return calls.score(member, options).await();
  }

  /** {@return the position of a member, counted from the lowest score} */
  public OptionalLong rank(T member, Option... options) {
    return calls.rank(member, options).await();
  }

  /** {@return the position of a member, counted from the highest score} */
  public OptionalLong reverseRank(T member, Option... options) {
    return calls.reverseRank(member, options).await();
  }

  /** {@return how many members have a score from {@code min} to {@code max}} */
  public long countByScore(double min, double max, Option... options) {
    return calls.countByScore(min, max, options).await();
  }

  /** {@return the members at the positions from {@code first} to {@code last}} */
  public List<ScoredMember<T>> range(long first, long last, Option... options) {
    return calls.range(first, last, options).await();
  }

  /** As {@link #range}, counted and listed from the highest score down. */
  public List<ScoredMember<T>> reverseRange(long first, long last, Option... options) {
    return calls.reverseRange(first, last, options).await();
  }

  /** Skips {@code offset} members with a score from {@code min} to {@code max}, and returns the next {@code limit}. */
  public List<ScoredMember<T>> rangeByScore(double min, double max, int offset, int limit, Option... options) {
    return calls.rangeByScore(min, max, offset, limit, options).await();
  }

  /** As {@link #rangeByScore}, from the highest score down. */
  public List<ScoredMember<T>> reverseRangeByScore(double min, double max, int offset, int limit, Option... options) {
    return calls.reverseRangeByScore(min, max, offset, limit, options).await();
  }

  /** Removes the member with the lowest score and returns it. */
  public Optional<ScoredMember<T>> popMin(Option... options) {
    return calls.popMin(options).await();
  }

  /** Removes the member with the highest score and returns it. */
  public Optional<ScoredMember<T>> popMax(Option... options) {
    return calls.popMax(options).await();
  }

  /** {@return the members, in no particular order} One that exists throughout comes exactly once. */
  public Cursor<ScoredMember<T>> scan(Option... options) {
    return calls.scan(options);
  }
}
