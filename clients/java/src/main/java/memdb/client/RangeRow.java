package memdb.client;

import java.util.Optional;

/** A key with its value, or a collection or a folder, which have none. */
public final class RangeRow {
  /** Its place in the range: its key, or its position in an index. */
  final byte[] name;
  private final byte[] key;
  private final byte[] value;
  private final String collection;
  private final boolean isFolder;

  RangeRow(byte[] name, byte[] key, byte[] value, String collection, boolean isFolder) {
    this.name = name;
    this.key = key;
    this.value = value;
    this.collection = collection;
    this.isFolder = isFolder;
  }

  /** {@return the key as text, or what the keys of a folder begin with} */
  public String key() {
    return Arguments.text(key);
  }

  /** {@return the key} */
  public byte[] keyBytes() {
    return key.clone();
  }

  /** {@return the value as text; nothing for a collection, a folder, and with {@link Range#withoutValues}} */
  public Optional<String> value() {
    return bytes().map(Arguments::text);
  }

  /** As {@link #value}, with bytes. */
  public Optional<byte[]> bytes() {
    return Optional.ofNullable(value);
  }

  /** {@return the type of the collection that the key holds: "hash", "set", "zset", "list", "stream" or "space"} */
  public Optional<String> collection() {
    return Optional.ofNullable(collection);
  }

  /** {@return whether the row stands for all keys that begin with {@link #key}} */
  public boolean isFolder() {
    return isFolder;
  }

  /** Shows the key, and its value or what it is. */
  @Override
  public String toString() {
    return key() + (isFolder ? " folder" : collection != null ? " " + collection : value().map("="::concat).orElse(""));
  }
}
