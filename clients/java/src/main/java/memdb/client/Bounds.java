package memdb.client;

/**
 * The lowest and the highest sum that {@link Transaction#add(String, long, Bounds, Option...)} may leave.
 *
 * @param min the lowest sum
 * @param max the highest sum
 */
public record Bounds(long min, long max) {
  static final Bounds NONE = new Bounds(Long.MIN_VALUE, Long.MAX_VALUE);

  /** Refuses a {@code min} above {@code max}. */
  public Bounds {
    if (min > max) throw Failures.badArgument("min, " + min + ", is above max, " + max + ": no sum could be stored.");
  }

  /** {@return only a lower bound} */
  public static Bounds min(long min) {
    return new Bounds(min, Long.MAX_VALUE);
  }

  /** {@return only an upper bound} */
  public static Bounds max(long max) {
    return new Bounds(Long.MIN_VALUE, max);
  }
}
