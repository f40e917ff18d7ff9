package memdb.client;

import java.util.List;

/**
 * A named, signed 64-bit number. Counters and keys have separate names. A counter begins at 0.
 * An add that would leave the range of a long fails with {@link ErrorCode#COUNTER_OVERFLOW}.
 *
 * <p>An add counts exactly once and returns the new value. A plain add needs only one replica, but is lost with that
 * node, and returns nothing.
 */
public final class Counter {
  private final Calls calls;
  private final byte[] name;
  private final CounterTerms terms;

  Counter(Calls calls, byte[] name, Option... options) {
    this.calls = calls;
    this.name = Arguments.key(name).clone();
    terms = CounterTerms.of(options);
  }

  /**
   * Adds exactly once, however often the request had to be sent. It needs a majority of the replicas, and with
   * {@link Consistency#ALL} also waits for the others.
   *
   * @return the counter's value after the add
   */
  public long add(long amount, Option... options) {
    return calls.add(name, amount, false, terms, options).await();
  }

  /**
   * Adds if the counter's value then is at most {@code max}, and otherwise counts nothing. With the
   * handle's {@link Option#ttl} that is a rate limiter, and without an expiry a quota. The amount is positive.
   */
  public TryAddResult tryAdd(long amount, long max, Option... options) {
    return calls.tryAdd(name, amount, max, terms, options).await();
  }

  /** As {@link #add}, with the opposite sign. */
  public long subtract(long amount, Option... options) {
    return calls.add(name, amount, true, terms, options).await();
  }

  /**
   * Adds at {@link Consistency#ONE}, unless the call or the handle names another level, whatever the client's default
   * is. An add that was sent is never sent again, so it may count after a failure of unknown outcome.
   */
  public void addPlain(long amount, Option... options) {
    calls.addPlain(name, amount, false, terms, options).await();
  }

  /** As {@link #addPlain}, with the opposite sign. */
  public void subtractPlain(long amount, Option... options) {
    calls.addPlain(name, amount, true, terms, options).await();
  }

  /** {@return the counter's value} A quorum read counts every add acknowledged by a quorum. */
  public long get(Option... options) {
    return calls.getCounter(name, terms, options).await();
  }

  /** {@return the counter's value by expiry, the soonest first} It is empty if the counter does not exist. */
  public List<CounterPart> parts(Option... options) {
    return calls.counterParts(name, terms, options).await();
  }

  /**
   * Removes every add that was acknowledged before, at quorum or by a replica that can be reached. It needs a majority.
   * The name can be used again at once. If the counter has plain adds, the loss of a node may leave the outcome
   * unknown; call it again then.
   */
  public void delete(Option... options) {
    calls.deleteCounter(name, terms, options).await();
  }
}
