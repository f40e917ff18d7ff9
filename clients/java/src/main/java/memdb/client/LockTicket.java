package memdb.client;

import java.util.Random;

/**
 * A place in the line of a lock (protocol/PROTOCOL.md#locks). Each renewal changes the nonce. {@code atMs} is its
 * writer's time of day. To others it only hints whether the holder lives. {@code value} may be null.
 */
record LockTicket(String holder, String nonce, long leaseMs, long atMs, String value) {
  /** Whoever outwaits a lease adds a fifth, so its clock may run that much faster than the holder's. */
  static final double MARGIN = 1.2;

  static LockTicket create(Engine engine, long leaseMs) {
    return new LockTicket(randomId(engine.random, 21), "", leaseMs, 0, null).renewed(engine);
  }

  LockTicket renewed(Engine engine) {
    return new LockTicket(holder, randomId(engine.random, 14), leaseMs, engine.loop.wallMs(), value);
  }

  LockTicket withValue(String next) {
    return new LockTicket(holder, nonce, leaseMs, atMs, next);
  }

  /**
   * When the lease of this client's own ticket began, which was at {@code fromMs} on the monotonic clock. That clock
   * stands still while the machine is suspended, so the wall clock counts if it has run further.
   */
  double beganMs(double fromMs, Loop loop) {
    return Math.min(fromMs, loop.realMs() - (loop.wallMs() - atMs - 1));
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
