package memdb.client;

import java.nio.ByteBuffer;

/** The setting keyPrefix. In the databases 1 to 15 it follows the four bytes with which their keys begin. */
record KeyPrefix(byte[] bytes) {
  /** The name under which a key is stored. A null or empty key stays as it is, so that its call refuses it. */
  byte[] stored(byte[] key) {
    return key == null || key.length == 0 ? key : ofListing(key);
  }

  /** The stored form of the prefix of a scan or watch, which may be empty. */
  byte[] ofListing(byte[] prefix) {
    if (bytes.length == 0 || prefix == null) return prefix;
    int at = startOfName(prefix);
    return ByteBuffer.allocate(bytes.length + prefix.length)
        .put(prefix, 0, at).put(bytes).put(prefix, at, prefix.length - at).array();
  }

  /** The reverse of {@link #stored}. */
  byte[] shown(byte[] key) {
    if (bytes.length == 0 || key == null || key.length == 0) return key;
    int at = startOfName(key);
    int length = key.length - bytes.length;
    return ByteBuffer.allocate(length).put(key, 0, at).put(key, at + bytes.length, length - at).array();
  }

  /** The database of a stored key. One from 16 on is a single key, which has only these four bytes. */
  static int databaseOf(byte[] key) {
    if (key.length < 4 || key[0] != -1 || key[1] != 'd' || key[2] != 'b') return 0;
    int database = Byte.toUnsignedInt(key[3]);
    return database <= 15 || key.length == 4 ? database : 0;
  }

  private static int startOfName(byte[] key) {
    int database = databaseOf(key);
    return database >= 1 && database <= 15 ? 4 : 0;
  }
}
