package memdb.client;

/**
 * A named, signed 64-bit number. Counters and keys have separate names. A counter begins at 0 and cannot be deleted.
 * An add that would leave the range of a long fails with {@link ErrorCode#COUNTER_OVERFLOW}.
 *
 * <p>A counter is the sum of its serial and its plain adds. Serial adds count exactly once and return the new value.
 * Plain adds are faster and need only one replica, but return nothing.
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
   * @return the new sum of all serial adds, which is the counter's value if it gets no plain adds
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

  /** {@return the sum of all adds, serial and plain} A quorum read counts every add acknowledged by a quorum. */
  public long get(Option... options) {
    return calls.getCounter(name, options).await();
  }
}
