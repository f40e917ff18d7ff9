package memdb.client;

import java.time.Duration;
import java.time.Instant;

/**
 * An atomic change for {@link MemDb#change}: an effect, a condition, and an expiry. A change is immutable, and each
 * method returns a new one.
 *
 * <pre>{@code
 * Change.set("me").ifAbsent().expireAfter(Duration.ofSeconds(30))
 * Change.add(1).expireAfter(Duration.ofMinutes(1)).unlessExpiring()
 * }</pre>
 */
public final class Change {
  private static final byte[] NOTHING = {};
  private static final int ADD = 4;
  private static final int TELL_BEFORE = 1;
  private static final int TELL_AFTER = 2;
  private static final Part ALWAYS = new Part(0, NOTHING);
  private static final Part KEEP_EXPIRY = new Part(0, NOTHING);
  private static final Part NEVER = new Part(1, NOTHING);
  private static final int AT_DEADLINE = 2;
  private static final int UNLESS_SET = 16;

  /** A condition, effect or expiry: its number in the protocol, and its encoded arguments. */
  private record Part(int kind, byte[] bytes) {}

  private final Part effect;
  private final Part condition;
  private final Part expiry;
  /** 0 unless the node is to turn a time to live into an absolute expiry. */
  final long ttlMs;

  private Change(Part effect, Part condition, Part expiry, long ttlMs) {
    this.effect = effect;
    this.condition = condition;
    this.expiry = expiry;
    this.ttlMs = ttlMs;
  }

  /** The value stays. Such a change moves the expiry of a value, or only tests a condition. */
  public static Change keep() {
    return of(0, NOTHING, KEEP_EXPIRY);
  }

  /** The key is deleted. */
  public static Change delete() {
    return of(1, NOTHING, KEEP_EXPIRY);
  }

  /** The key gets this value, which does not expire unless the change says so. */
  public static Change set(String value) {
    return set(Arguments.valueBytes(value));
  }

  /** As {@link #set(String)}, with bytes. */
  public static Change set(byte[] value) {
    return of(2, Arguments.value(value).clone(), NEVER);
  }

  /** Appends {@code tail} to the value; an absent value counts as empty. */
  public static Change append(String tail) {
    return append(Arguments.valueBytes(tail));
  }

  /** As {@link #append(String)}, with bytes. */
  public static Change append(byte[] tail) {
    return of(3, Arguments.value(tail).clone(), KEEP_EXPIRY);
  }

  /**
   * The amount is added to the value, which is a whole number in decimal digits; an absent value counts as 0. A sum
   * beyond the range of a long leaves the key as it is.
   */
  public static Change add(long amount) {
    return add(amount, Long.MIN_VALUE, Long.MAX_VALUE);
  }

  /** As {@link #add(long)}. A sum below {@code min} or above {@code max} leaves the key as it is. */
  public static Change add(long amount, long min, long max) {
    if (min > max) throw Failures.badArgument("min, " + min + ", is above max, " + max + ": no sum could be stored.");
    return of(ADD, new BodyWriter(24).u64(amount).u64(min).u64(max).finish(), KEEP_EXPIRY);
  }

  /** The change is made only if the key has no value. */
  public Change ifAbsent() {
    return when(1, NOTHING);
  }

  /** The change is made only if the key has a value. */
  public Change ifPresent() {
    return when(2, NOTHING);
  }

  /** The change is made only if the key has this value. */
  public Change ifValue(String value) {
    return ifValue(Arguments.comparedBytes(value));
  }

  /** As {@link #ifValue(String)}, with bytes. */
  public Change ifValue(byte[] value) {
    return when(3, withLength(value));
  }

  /** The change is made only if the key does not have this value. */
  public Change ifNotValue(String value) {
    return ifNotValue(Arguments.comparedBytes(value));
  }

  /** As {@link #ifNotValue(String)}, with bytes. */
  public Change ifNotValue(byte[] value) {
    return when(4, withLength(value));
  }

  /** The change is made only while the key has the version with this stamp. */
  public Change ifStamp(Stamp stamp) {
    Arguments.given("stamp", stamp);
    if (stamp.counter() < 0 || stamp.counter() > Wire.COUNTER_MAX || stamp.node() >>> 16 != 0) {
      throw Failures.badArgument(stamp + " is no stamp that a node made.");
    }
    return when(5, new BodyWriter(Wire.STAMP_BYTES).u64(stamp.counter()).u16(stamp.node()).u16(0).finish());
  }

  /** The value expires after this time, by the clocks of the nodes: from 1 ms to 3650 days. */
  public Change expireAfter(Duration ttl) {
    return new Change(effect, condition, new Part(AT_DEADLINE, new byte[8]), Arguments.ttlMs(ttl));
  }

  /** The value expires at this moment. */
  public Change expireAt(Instant deadline) {
    if (Arguments.deadline(deadline).isBefore(Instant.ofEpochMilli(1))
        || deadline.isAfter(Instant.ofEpochMilli(Wire.COUNTER_MAX))) {
      throw Failures.badArgument(deadline + " is no deadline that a node takes; neverExpire() lets a value stay.");
    }
    byte[] bytes = new BodyWriter(8).u64(deadline.toEpochMilli()).finish();
    return new Change(effect, condition, new Part(AT_DEADLINE, bytes), 0);
  }

  /** After {@link #expireAfter} or {@link #expireAt}: a value that has an expiry already keeps that one. */
  public Change unlessExpiring() {
    if (expiry.bytes().length == 0) throw Failures.badArgument("unlessExpiring() follows expireAfter or expireAt.");
    return new Change(effect, condition, new Part(AT_DEADLINE | UNLESS_SET, expiry.bytes()), ttlMs);
  }

  /** The value keeps the expiry that the key had. That is the default of every change but {@code set}. */
  public Change keepExpiry() {
    return new Change(effect, condition, KEEP_EXPIRY, 0);
  }

  /** The value never expires. That is the default of {@code set}. */
  public Change neverExpire() {
    return new Change(effect, condition, NEVER, 0);
  }

  boolean isAdd() {
    return effect.kind() == ADD;
  }

  /** Encodes the change as the request's value field (protocol/PROTOCOL.md#change). */
  byte[] encode() {
    return new BodyWriter(4 + condition.bytes().length + expiry.bytes().length + effect.bytes().length)
        .u8(condition.kind()).u8(effect.kind()).u8(expiry.kind()).u8(isAdd() ? TELL_AFTER : TELL_BEFORE)
        .bytes(condition.bytes()).bytes(expiry.bytes()).bytes(effect.bytes())
        .finish();
  }

  private static Change of(int effect, byte[] operand, Part expiry) {
    return new Change(new Part(effect, operand), ALWAYS, expiry, 0);
  }

  private Change when(int kind, byte[] compared) {
    if (condition != ALWAYS) throw Failures.badArgument("A change has one condition, and this one has it already.");
    return new Change(effect, new Part(kind, compared), expiry, ttlMs);
  }

  private static byte[] withLength(byte[] value) {
    return new BodyWriter(4 + Arguments.value(value).length).u32(value.length).bytes(value).finish();
  }
}
