package memdb.client;

/** What an add in a {@link Transaction} returns. Return it from the transaction's function, and read it afterwards. */
public final class PendingSum {
  /** Null before the commit. */
  volatile Long sum;

  PendingSum() {}

  /** {@return the number that the add has left} It fails with {@link ErrorCode#BAD_REQUEST} before the commit. */
  public long sum() {
    if (sum != null) return sum;
    throw Failures.badArgument("The sum of an add is known only after its commit. Return the add from the transaction's"
        + " function, and read its sum afterwards. To number a key or a value, use get and set.");
  }

  /** Shows {@link #sum}, and fails like it, so that no key or value is made of a sum that is not known. */
  @Override
  public String toString() {
    return Long.toString(sum());
  }
}
