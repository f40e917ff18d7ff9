package memdb.client;

import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;

/** What {@link MemDb#change} found and did. */
public final class ChangeResult {
  private final boolean applied;
  private final Version before;
  private final OptionalLong sum;

  ChangeResult(boolean applied, Version before, OptionalLong sum) {
    this.applied = applied;
    this.before = before;
    this.sum = sum;
  }

  /** {@return whether the condition held, and the change was made} */
  public boolean applied() {
    return applied;
  }

  /** {@return the previous value} Empty if the key had none, and after an applied add. */
  public Optional<String> before() {
    return before.value();
  }

  /** {@return the same as {@link #before}, as bytes} */
  public Optional<byte[]> beforeBytes() {
    return before.bytes();
  }

  /** {@return the new value after an applied add} Empty otherwise. */
  public OptionalLong sum() {
    return sum;
  }

  /** {@return when the value in this result expires} Empty if it never does. */
  public Optional<Instant> expiresAt() {
    return before.expiresAt();
  }

  /** {@return the stamp of the version that the key has now} */
  public Stamp stamp() {
    return before.stamp();
  }

  /** Shows all fields. */
  @Override
  public String toString() {
    return "ChangeResult[applied=" + applied + ", before=" + before() + ", sum=" + sum + ", expiresAt=" + expiresAt()
        + ", stamp=" + stamp() + "]";
  }
}
