package memdb.client;

/**
 * A signed number of 64 bits, by its name. A key of the same name is something else. A counter begins at 0 and is never
 * deleted. What would leave the range of a long fails with {@link ErrorCode#COUNTER_OVERFLOW}.
 *
 * <p>A counter is the sum of two parts. Serial adds go to its register, count exactly once and return the new value.
 * Plain adds are faster and need one replica only, but return nothing.
 */
public final class Counter {
  private final Calls calls;
  private final byte[] name;

  Counter(Calls calls, byte[] name) {
    this.calls = calls;
    this.name = Arguments.key(name).clone();
  }

  /**
   * Adds serially: exactly once, however often the request had to be sent. It needs a majority of the replicas.
   *
   * @return what the register holds after the add, which is the counter's value as long as no client adds plainly
   */
  public long add(long amount, Option... options) {
    return calls.add(name, amount, false, options).await();
  }

  /** As {@link #add}, with the opposite sign. */
  public long subtract(long amount, Option... options) {
    return calls.add(name, amount, true, options).await();
  }

  /**
   * Adds at {@link Consistency#ONE}, unless an option names another level, whatever the client's default is. An add
   * that was sent is never sent again, so it may count after a failure of unknown outcome.
   */
  public void addPlain(long amount, Option... options) {
    calls.addPlain(name, amount, false, options).await();
  }

  /** As {@link #addPlain}, with the opposite sign. */
  public void subtractPlain(long amount, Option... options) {
    calls.addPlain(name, amount, true, options).await();
  }

  /** {@return the sum of all adds, serial and plain} At a quorum it has all that were acknowledged at one before. */
  public long get(Option... options) {
    return calls.getCounter(name, options).await();
  }
}
