package memdb.client;

/** Where keys and counters are placed: MurmurHash3 x86 32-bit with the seed of the cluster. */
final class KeyHash {
  /** Counters are a namespace of their own. These are the letters "cntr". */
  static final int COUNTER_SEED = 0x636e7472;

  private KeyHash() {}

  static int of(byte[] key, int seed) {
    int hash = seed;
    int wordsEnd = key.length & ~3;
    for (int at = 0; at < wordsEnd; at += 4) {
      hash = Integer.rotateLeft(hash ^ scrambled(key, at, at + 4), 13) * 5 + 0xe6546b64;
    }
    hash ^= scrambled(key, wordsEnd, key.length) ^ key.length;
    hash = (hash ^ hash >>> 16) * 0x85ebca6b;
    hash = (hash ^ hash >>> 13) * 0xc2b2ae35;
    return hash ^ hash >>> 16;
  }

  static int partition(int hash, int partitions) {
    return (int) (Integer.toUnsignedLong(hash) * partitions >>> 32);
  }

  private static int scrambled(byte[] key, int start, int end) {
    int word = 0;
    for (int at = end - 1; at >= start; at--) word = word << 8 | key[at] & 0xff;
    return Integer.rotateLeft(word * 0xcc9e2d51, 15) * 0x1b873593;
  }
}
