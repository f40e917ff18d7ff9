package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Distinct members without an order, stored under one key.
 *
 * @param <T> the type of the elements: {@code String} or {@code byte[]}
 */
public final class SetOf<T> extends CollectionOf {
  private final SetCalls<T> calls;

  SetOf(SetCalls<T> calls) {
    super(calls);
    this.calls = calls;
  }

  /** {@return the same set, with elements of any bytes} */
  public SetOf<byte[]> asBytes() {
    return new SetOf<>(new SetCalls<>(calls.home, calls.key, Elements.BYTES));
  }

  /** Adds a member, and returns whether it is new. */
  public boolean add(T member, Option... options) {
    return calls.add(member, options).await();
  }

  /** Adds several members in one step, and returns how many are new. */
  public long addMany(Collection<T> members, Option... options) {
    return calls.addMany(members, options).await();
  }

  /** Deletes a member, and returns whether it existed. */
  public boolean delete(T member, Option... options) {
    return calls.delete(member, options).await();
  }

  /** Deletes several members in one step, and returns how many existed. */
  public long deleteMany(Collection<T> members, Option... options) {
    return calls.deleteMany(members, options).await();
  }

  /** {@return whether the set has this member} */
  public boolean contains(T member, Option... options) {
    return calls.contains(member, options).await();
  }

  /** {@return all members, from one reply} Use {@link #scan} for a large set. */
  public Set<T> getAll(Option... options) {
    return calls.getAll(options).await();
  }

  /** Removes a random member and returns it. */
  public Optional<T> pop(Option... options) {
    return calls.pop(options).await();
  }

  /** Removes up to {@code count} random members and returns them. */
  public List<T> popMany(int count, Option... options) {
    return calls.popMany(count, options).await();
  }

  /** {@return the members, in no particular order} One that exists throughout comes exactly once. */
  public Cursor<T> scan(Option... options) {
    return calls.scan(options);
  }
}
