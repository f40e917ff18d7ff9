package memdb.client;

import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * What {@link Space#changes} yields. To keep a copy, delete its keys in each cleared range, and then store the puts.
 *
 * @param cleared the ranges whose keys the copy must delete
 * @param puts the keys that were written, as they are now, in their order
 * @param token pass it to {@link Option#since} to go on after this batch; it never expires, and works in every client
 * @param isWhole whether the copy then is a state that the space had
 * @param expiresAt when the whole space expires
 */
public record ChangesBatch(List<Cleared> cleared, List<Put> puts, String token, boolean isWhole, Optional<Instant> expiresAt) {
  /** The keys with the prefix that lie strictly between two others, in the order of their bytes. */
  public static final class Cleared {
    private final byte[] prefix;
    private final byte[] after;
    private final byte[] before;

    Cleared(byte[] prefix, byte[] after, byte[] before) {
      this.prefix = prefix;
      this.after = after;
      this.before = before;
    }

    /** {@return the key below the range, which stays; nothing if the range begins with the prefix} */
    public Optional<String> after() {
      return afterBytes().map(Arguments::text);
    }

    /** {@return the key above the range, which stays; nothing if the range ends with the prefix} */
    public Optional<String> before() {
      return beforeBytes().map(Arguments::text);
    }

    /** As {@link #after}, with bytes. */
    public Optional<byte[]> afterBytes() {
      return Optional.ofNullable(after).map(byte[]::clone);
    }

    /** As {@link #before}, with bytes. */
    public Optional<byte[]> beforeBytes() {
      return Optional.ofNullable(before).map(byte[]::clone);
    }

    /** {@return whether a key lies in the range} {@code String.compareTo} orders some characters otherwise. */
    public boolean has(String key) {
      return has(Arguments.bytes(key));
    }

    /** As {@link #has(String)}, with bytes. */
    public boolean has(byte[] key) {
      return Arrays.equals(Arguments.given("key", key), 0, Math.min(key.length, prefix.length), prefix, 0, prefix.length)
          && (after == null || Arrays.compareUnsigned(key, after) > 0)
          && (before == null || Arrays.compareUnsigned(key, before) < 0);
    }
  }

  /** A key that was written. */
  public static final class Put {
    private final byte[] key;
    private final Version version;
    private final String collection;

    Put(byte[] key, Version version, String collection) {
      this.key = key;
      this.version = version;
      this.collection = collection;
    }

    /** {@return the key as text} */
    public String key() {
      return Arguments.text(key);
    }

    /** {@return the key} */
    public byte[] keyBytes() {
      return key.clone();
    }

    /** {@return the value as text; nothing for a collection, and with {@link Option#withoutValues}} */
    public Optional<String> value() {
      return version.value();
    }

    /** {@return the value, with the key's stamp and its own expiry} */
    public Version version() {
      return version;
    }

    /** {@return the type of the collection that the key holds} */
    public Optional<String> collection() {
      return Optional.ofNullable(collection);
    }
  }
}
