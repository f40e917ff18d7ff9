package memdb.client;

import java.util.Optional;

/** What {@link MemDb#compareAndSet} found and did. */
public final class CasResult {
  private final boolean applied;
  private final Version found;

  CasResult(boolean applied, Version found) {
    this.applied = applied;
    this.found = found;
  }

  /** {@return whether the key held what was expected, and was changed} */
  public boolean applied() {
    return applied;
  }

  /** {@return the value that the key held instead of the expected one} Empty if it had none, or was changed. */
  public Optional<String> actual() {
    return found.value();
  }

  /** {@return the same as {@link #actual}, as bytes} */
  public Optional<byte[]> actualBytes() {
    return found.bytes();
  }

  /** {@return the stamp of the version that the key has now} */
  public Stamp stamp() {
    return found.stamp();
  }

  /** Shows all fields. */
  @Override
  public String toString() {
    return "CasResult[applied=" + applied + ", actual=" + actual() + ", stamp=" + stamp() + "]";
  }
}
