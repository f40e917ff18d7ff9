package memdb.client;

import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * A sequence of elements, stored under one key. Indexes count from 0, and negative ones from the end, which is -1. A
 * range includes both bounds. No call waits for an element.
 *
 * @param <T> the type of the elements: {@code String} or {@code byte[]}
 */
public final class ListOf<T> extends CollectionOf {
  private final ListCalls<T> calls;

  ListOf(ListCalls<T> calls) {
    super(calls);
    this.calls = calls;
  }

  /** {@return the same list, with elements of any bytes} */
  public ListOf<byte[]> asBytes() {
    return new ListOf<>(new ListCalls<>(calls.home, calls.key, Elements.BYTES));
  }

  /** Inserts an element at the front, and returns the new size. */
  public long pushFirst(T element, Option... options) {
    return calls.pushFirst(element, options).await();
  }

  /** Appends an element, and returns the new size. */
  public long pushLast(T element, Option... options) {
    return calls.pushLast(element, options).await();
  }

  /** Inserts elements at the front in one step, so that the last of them comes first. Returns the new size. */
  public long pushFirstMany(Collection<T> many, Option... options) {
    return calls.pushFirstMany(many, options).await();
  }

  /** Appends elements in one step, and returns the new size. */
  public long pushLastMany(Collection<T> many, Option... options) {
    return calls.pushLastMany(many, options).await();
  }

  /** Removes the first element and returns it. */
  public Optional<T> popFirst(Option... options) {
    return calls.popFirst(options).await();
  }

  /** Removes the last element and returns it. */
  public Optional<T> popLast(Option... options) {
    return calls.popLast(options).await();
  }

  /** Removes up to {@code count} elements from the front and returns them. */
  public List<T> popFirstMany(int count, Option... options) {
    return calls.popFirstMany(count, options).await();
  }

  /** Removes up to {@code count} elements from the end and returns them, the last one first. */
  public List<T> popLastMany(int count, Option... options) {
    return calls.popLastMany(count, options).await();
  }

  /** {@return the element at an index} */
  public Optional<T> get(long index, Option... options) {
    return calls.get(index, options).await();
  }

  /** Replaces the element at an index. Fails with {@link ErrorCode#BAD_REQUEST} if there is none. */
  public void set(long index, T element, Option... options) {
    calls.set(index, element, options).await();
  }

  /** {@return the elements from {@code first} to {@code last}, from one reply} Use {@link #scan} for a long list. */
  public List<T> range(long first, long last, Option... options) {
    return calls.range(first, last, options).await();
  }

  /** Keeps only the elements from {@code first} to {@code last}. */
  public void trim(long first, long last, Option... options) {
    calls.trim(first, last, options).await();
  }

  /** Deletes all elements that equal this one, and returns their number. The node reads the whole list for it. */
  public long delete(T element, Option... options) {
    return calls.delete(element, options).await();
  }

  /**
   * {@return the elements from the first to the last, one range of indexes at a time} If elements are inserted or
   * removed before the place of the cursor meanwhile, it repeats or skips as many.
   */
  public Cursor<T> scan(Option... options) {
    return calls.scan(options);
  }
}
