package memdb.client;

import java.time.Instant;
import java.util.Arrays;
import java.util.Optional;

/** What a key holds at one moment: a value or none, with its stamp and its expiry. */
public final class Version {
  /** Null where the key has no value. */
  final byte[] content;
  /** Unix milliseconds; 0 for a value that never expires. */
  final long expiresAtMs;
  private final Stamp stamp;

  Version(byte[] content, Stamp stamp, long expiresAtMs) {
    this.content = content;
    this.stamp = stamp;
    this.expiresAtMs = expiresAtMs;
  }

  /** {@return the value as text, or nothing where the key has none} Bytes that are not UTF-8 come as U+FFFD. */
  public Optional<String> value() {
    return bytes().map(Arguments::text);
  }

  /** {@return the value, or nothing where the key has none} Each call returns the same array. */
  public Optional<byte[]> bytes() {
    return Optional.ofNullable(content);
  }

  /** {@return the stamp of the write or the deletion} */
  public Stamp stamp() {
    return stamp;
  }

  /** {@return when the value expires} Empty if it never does, or if the node's release does not report it. */
  public Optional<Instant> expiresAt() {
    return expiresAtMs == 0 ? Optional.empty() : Optional.of(Instant.ofEpochMilli(expiresAtMs));
  }

  /** Versions are equal when value, stamp and expiry are. */
  @Override
  public boolean equals(Object other) {
    return other instanceof Version version
        && stamp.equals(version.stamp)
        && expiresAtMs == version.expiresAtMs
        && Arrays.equals(content, version.content);
  }

  /** Hashes the stamp only. */
  @Override
  public int hashCode() {
    return stamp.hashCode();
  }

  /** Shows value, stamp and expiry. */
  @Override
  public String toString() {
    String shown = value().map(text -> "\"" + text + "\"").orElse("absent");
    return shown + " at " + stamp.counter() + "/" + stamp.node() + expiresAt().map(end -> " until " + end).orElse("");
  }
}
