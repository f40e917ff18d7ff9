package memdb.client;

import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalLong;
import java.util.Set;

/**
 * A collection in a {@link Transaction}. It has the calls of {@link CollectionOf} and its kinds, but a write returns
 * nothing, since it takes effect at the commit. After a write or a pop, the collection can no longer be read. A read
 * conflicts with a write to any element.
 */
public abstract class TransactionCollection {
  private static final Option[] NONE = {};

  private final CollectionCalls<?> calls;

  private TransactionCollection(CollectionCalls<?> calls) {
    this.calls = calls;
  }

  /** {@return the number of elements} */
  public long size() {
    return calls.size(NONE).await();
  }

  /** {@return when the collection expires} */
  public Optional<Instant> expiresAt() {
    return calls.expiresAt(NONE).await();
  }

  /** Deletes the key with all elements. */
  public void clear() {
    calls.clear(NONE);
  }

  /** Lets the whole collection expire so long after the commit. */
  public void expire(Duration ttl) {
    calls.expire(ttl, NONE);
  }

  /** As {@link #expire}, at a point in time. */
  public void expireAt(Instant deadline) {
    calls.expireAt(deadline, NONE);
  }

  /** Removes the expiry. */
  public void persist() {
    calls.persist(NONE);
  }

  /** See {@link memdb.client.HashOf}. */
  public static final class HashOf<T> extends TransactionCollection {
    private final HashCalls<T> calls;

    HashOf(HashCalls<T> calls) {
      super(calls);
      this.calls = calls;
    }

    /** {@return the same hash, with elements of any bytes} */
    public HashOf<byte[]> asBytes() {
      return new HashOf<>(new HashCalls<>(calls.home, calls.key, Elements.BYTES));
    }

    /** {@return the value of a field} */
    public Optional<T> get(T field) {
      return calls.get(field, NONE).await();
    }

    /** {@return the values of some fields, in their order} */
    public List<Optional<T>> getMany(Collection<T> fields) {
      return calls.getMany(fields, NONE).await();
    }

    /** {@return all fields and values} */
    public Map<T, T> getAll() {
      return calls.getAll(NONE).await();
    }

    /** {@return whether the hash has this field} */
    public boolean contains(T field) {
      return calls.contains(field, NONE).await();
    }

    /** {@return the fields with their values, in no particular order} */
    public Cursor<Map.Entry<T, T>> scan() {
      return calls.scan(NONE);
    }

    /** Stores a value. */
    public void set(T field, T value) {
      calls.set(field, value, NONE);
    }

    /** Stores several values. */
    public void setMany(Map<T, T> entries) {
      calls.setMany(entries, NONE);
    }

    /** Stores a value unless the field exists. */
    public void setIfAbsent(T field, T value) {
      calls.setIfAbsent(field, value, NONE);
    }

    /** Adds to a field that holds a 64-bit integer. */
    public void increment(T field, long amount) {
      calls.increment(field, amount, NONE);
    }

    /** Deletes a field. */
    public void delete(T field) {
      calls.delete(field, NONE);
    }

    /** Deletes several fields. */
    public void deleteMany(Collection<T> fields) {
      calls.deleteMany(fields, NONE);
    }
  }

  /** See {@link memdb.client.SetOf}. */
  public static final class SetOf<T> extends TransactionCollection {
    private final SetCalls<T> calls;

    SetOf(SetCalls<T> calls) {
      super(calls);
      this.calls = calls;
    }

    /** {@return the same set, with elements of any bytes} */
    public SetOf<byte[]> asBytes() {
      return new SetOf<>(new SetCalls<>(calls.home, calls.key, Elements.BYTES));
    }

    /** {@return whether the set has this member} */
    public boolean contains(T member) {
      return calls.contains(member, NONE).await();
    }

    /** {@return all members} */
    public Set<T> getAll() {
      return calls.getAll(NONE).await();
    }

    /** {@return the members, in no particular order} */
    public Cursor<T> scan() {
      return calls.scan(NONE);
    }

    /** Adds a member. */
    public void add(T member) {
      calls.add(member, NONE);
    }

    /** Adds several members. */
    public void addMany(Collection<T> members) {
      calls.addMany(members, NONE);
    }

    /** Deletes a member. */
    public void delete(T member) {
      calls.delete(member, NONE);
    }

    /** Deletes several members. */
    public void deleteMany(Collection<T> members) {
      calls.deleteMany(members, NONE);
    }

    /** Returns a random member, and removes it at the commit. */
    public Optional<T> pop() {
      return popMany(1).stream().findFirst();
    }

    /** As {@link #pop}, for up to {@code count} members. */
    public List<T> popMany(int count) {
      Command<T> peek = calls.command("srandmember").count("count", count);
      List<byte[]> members = calls.query(peek, reply -> reply.list(Resp::bytes), NONE).await();
      asBytes().deleteMany(members);
      return members.stream().map(calls.elements.decode()).toList();
    }
  }

  /** See {@link memdb.client.SortedSetOf}. */
  public static final class SortedSetOf<T> extends TransactionCollection {
    private final SortedSetCalls<T> calls;

    SortedSetOf(SortedSetCalls<T> calls) {
      super(calls);
      this.calls = calls;
    }

    /** {@return the same sorted set, with elements of any bytes} */
    public SortedSetOf<byte[]> asBytes() {
      return new SortedSetOf<>(new SortedSetCalls<>(calls.home, calls.key, Elements.BYTES));
    }

    /** {@return the score of a member} */
    public OptionalDouble score(T member) {
      return calls.score(member, NONE).await();
    }

    /** {@return the position of a member, counted from the lowest score} */
    public OptionalLong rank(T member) {
      return calls.rank(member, NONE).await();
    }

    /** {@return the position of a member, counted from the highest score} */
    public OptionalLong reverseRank(T member) {
      return calls.reverseRank(member, NONE).await();
    }

    /** {@return how many members have a score from {@code min} to {@code max}} */
    public long countByScore(double min, double max) {
      return calls.countByScore(min, max, NONE).await();
    }

    /** {@return the members at the positions from {@code first} to {@code last}} */
    public List<ScoredMember<T>> range(long first, long last) {
      return calls.range(first, last, NONE).await();
    }

    /** As {@link #range}, counted and listed from the highest score down. */
    public List<ScoredMember<T>> reverseRange(long first, long last) {
      return calls.reverseRange(first, last, NONE).await();
    }

    /** Skips {@code offset} members with a score from {@code min} to {@code max}, and returns the next {@code limit}. */
    public List<ScoredMember<T>> rangeByScore(double min, double max, int offset, int limit) {
      return calls.rangeByScore(min, max, offset, limit, NONE).await();
    }

    /** As {@link #rangeByScore}, from the highest score down. */
    public List<ScoredMember<T>> reverseRangeByScore(double min, double max, int offset, int limit) {
      return calls.reverseRangeByScore(min, max, offset, limit, NONE).await();
    }

    /** {@return the members, in no particular order} */
    public Cursor<ScoredMember<T>> scan() {
      return calls.scan(NONE);
    }

    /** Adds a member or changes its score. */
    public void add(T member, double score) {
      calls.add(member, score, NONE);
    }

    /** Adds several members with their scores. */
    public void addMany(Map<T, Double> scores) {
      calls.addMany(scores, NONE);
    }

    /** Adds to the score of a member. */
    public void increment(T member, double amount) {
      calls.increment(member, amount, NONE);
    }

    /** Deletes a member. */
    public void delete(T member) {
      calls.delete(member, NONE);
    }

    /** Deletes several members. */
    public void deleteMany(Collection<T> members) {
      calls.deleteMany(members, NONE);
    }

    /** Deletes the members with a score from {@code min} to {@code max}. */
    public void deleteByScore(double min, double max) {
      calls.deleteByScore(min, max, NONE);
    }

    /** Returns the member with the lowest score, and removes it at the commit. */
    public Optional<ScoredMember<T>> popMin() {
      Optional<ScoredMember<T>> lowest = range(0, 0).stream().findFirst();
      calls.popMin(NONE);
      return lowest;
    }

    /** As {@link #popMin}, for the highest score. */
    public Optional<ScoredMember<T>> popMax() {
      Optional<ScoredMember<T>> highest = reverseRange(0, 0).stream().findFirst();
      calls.popMax(NONE);
      return highest;
    }
  }

  /** See {@link memdb.client.ListOf}. */
  public static final class ListOf<T> extends TransactionCollection {
    private final ListCalls<T> calls;

    ListOf(ListCalls<T> calls) {
      super(calls);
      this.calls = calls;
    }

    /** {@return the same list, with elements of any bytes} */
    public ListOf<byte[]> asBytes() {
      return new ListOf<>(new ListCalls<>(calls.home, calls.key, Elements.BYTES));
    }

    /** {@return the element at an index} */
    public Optional<T> get(long index) {
      return calls.get(index, NONE).await();
    }

    /** {@return the elements from {@code first} to {@code last}} */
    public List<T> range(long first, long last) {
      return calls.range(first, last, NONE).await();
    }

    /** {@return the elements from the first to the last} */
    public Cursor<T> scan() {
      return calls.scan(NONE);
    }

    /** Inserts an element at the front. */
    public void pushFirst(T element) {
      calls.pushFirst(element, NONE);
    }

    /** Appends an element. */
    public void pushLast(T element) {
      calls.pushLast(element, NONE);
    }

    /** Inserts elements at the front, so that the last of them comes first. */
    public void pushFirstMany(Collection<T> many) {
      calls.executeUnlessEmpty(calls.command("lpush").values(many), NONE);
    }

    /** Appends elements. */
    public void pushLastMany(Collection<T> many) {
      calls.executeUnlessEmpty(calls.command("rpush").values(many), NONE);
    }

    /** Replaces the element at an index. The commit fails if there is none. */
    public void set(long index, T element) {
      calls.set(index, element, NONE);
    }

    /** Keeps only the elements from {@code first} to {@code last}. */
    public void trim(long first, long last) {
      calls.trim(first, last, NONE);
    }

    /** Deletes all elements that equal this one. */
    public void delete(T element) {
      calls.delete(element, NONE);
    }

    /** Returns the first element, and removes it at the commit. */
    public Optional<T> popFirst() {
      return popFirstMany(1).stream().findFirst();
    }

    /** Returns the last element, and removes it at the commit. */
    public Optional<T> popLast() {
      return popLastMany(1).stream().findFirst();
    }

    /** As {@link #popFirst}, for up to {@code count} elements. */
    public List<T> popFirstMany(int count) {
      if (Arguments.within("count", count, 0, Integer.MAX_VALUE) == 0) return List.of();
      List<T> first = range(0, count - 1);
      calls.popFirstMany(count, NONE);
      return first;
    }

    /** As {@link #popLast}, for up to {@code count} elements. The last one comes first. */
    public List<T> popLastMany(int count) {
      if (Arguments.within("count", count, 0, Integer.MAX_VALUE) == 0) return List.of();
      List<T> last = range(-count, -1);
      calls.popLastMany(count, NONE);
      Collections.reverse(last);
      return last;
    }
  }
}
