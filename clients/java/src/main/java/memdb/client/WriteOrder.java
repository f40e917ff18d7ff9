package memdb.client;

import java.util.Arrays;

/**
 * Keeps writes to one key in the order in which they were called, also when the program did not wait in between. A
 * write follows the connection of those to its key that are still in flight. One that was refused is not sent again
 * once a later one to its key was called, since it would overwrite what came after it.
 */
final class WriteOrder {
  /** Buckets of key hashes. A collision costs a detour or a search of {@code log}, and never breaks the order. */
  static final int BUCKETS = 16_384;
  /** How many of the latest writes {@code log} holds. */
  private static final int LOG_LENGTH = 65_536;

  private final int[] underWay = new int[BUCKETS];
  private final Link[] links = new Link[BUCKETS];
  private final long[] last = new long[BUCKETS];
  /** The hash of each of the latest writes, by its sequence number. */
  private final int[] log = new int[LOG_LENGTH];
  private long called;

  /** A write to a key with this hash was called. Returns its sequence number, from 1. */
  long begin(int hash) {
    called++;
    last[bucket(hash)] = called;
    log[(int) (called % LOG_LENGTH)] = hash;
    return called;
  }

  /** Whether no later write to this key was called; false when that is too long ago to check. */
  boolean isLast(int hash, long sequence) {
    if (last[bucket(hash)] == sequence) return true;
    if (called - sequence >= LOG_LENGTH) return false;
    for (long later = sequence + 1; later <= called; later++) {
      if (log[(int) (later % LOG_LENGTH)] == hash) return false;
    }
    return true;
  }

  /** Makes all writes so far too old for {@link #isLast}, since keys have other hashes in a new cluster. */
  void forget() {
    Arrays.fill(last, 0);
    called += LOG_LENGTH;
  }

  /** The connection that a write takes, and is bound to from now on; null while no node is connected. */
  Link bind(int hash, Routes routes, int attempts) {
    int bucket = bucket(hash);
    if (underWay[bucket] == 0) links[bucket] = routes.pick(hash, attempts);
    if (links[bucket] != null) underWay[bucket]++;
    return links[bucket];
  }

  /** The connection of a read: behind unfinished writes to its key, unless it is repeated or their node is silent. */
  Link linkForRead(int hash, Routes routes, int attempts) {
    Link inUse = links[bucket(hash)];
    return inUse == null || inUse.isSilent || attempts > 0 ? routes.pick(hash, attempts) : inUse;
  }

  boolean hasWriteUnderWay(int hash) {
    return underWay[bucket(hash)] != 0;
  }

  /** A write that was bound was answered, was given up, or left its connection. */
  void unbind(int hash) {
    if (--underWay[bucket(hash)] == 0) links[bucket(hash)] = null;
  }

  static int bucket(int hash) {
    // The top bits choose the partition too, so the keys of a bucket have the same replicas.
    return hash >>> Integer.numberOfLeadingZeros(BUCKETS - 1);
  }
}
