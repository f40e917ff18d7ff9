package memdb.client;

import java.util.Random;

/**
 * A place in the line of a lock (protocol/PROTOCOL.md#locks). Each renewal changes the nonce. {@code atMs} is its
 * writer's time of day, which hints whether the holder lives, and ends no lease.
 */
record LockTicket(String holder, String nonce, long leaseMs, long atMs) {
  /** Whoever outwaits a lease adds a fifth, so its clock may run that much faster than the holder's. */
  static final double MARGIN = 1.2;

  static LockTicket create(Random random, long leaseMs) {
    return new LockTicket(randomId(random, 21), "", leaseMs, 0).renewed(random);
  }

  LockTicket renewed(Random random) {
    return new LockTicket(holder, randomId(random, 14), leaseMs, System.currentTimeMillis());
  }

  /** {@code other} may be null. */
  boolean hasHolderOf(LockTicket other) {
    return other != null && holder.equals(other.holder);
  }

  private static String randomId(Random random, int length) {
    StringBuilder id = new StringBuilder();
    while (id.length() < length) id.append(Character.forDigit(random.nextInt(36), 36));
    return id.toString();
  }
}
