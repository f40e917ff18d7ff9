package memdb.client;

import java.util.concurrent.ThreadLocalRandom;

/**
 * Shares a client's quorum reads of keys among the replicas of its nearest zone, so that the first replica does not
 * answer them all (docs/design/placement.md#one-order).
 */
final class SharedReads {
  /** So many reads in a row go to one replica, and can share a message. */
  private static final int RUN_READS = 64;
  private static final int BUCKETS = 16_384;

  /** A quorumGet at another replica might take a key with serial writes from its proposer. */
  private final boolean[] hasSerialWrite = new boolean[BUCKETS];
  /** Another replica may lack such a write even after its answer. */
  private boolean hasWrittenAtOne;
  /** It begins at random, so that short-lived clients begin with different replicas. */
  private long reads = ThreadLocalRandom.current().nextInt(1 << 16) * (long) RUN_READS;

  void noteWrite(int level) {
    hasWrittenAtOne |= level == Consistency.ONE.level;
  }

  void noteSerialWrite(int hash) {
    hasSerialWrite[hash & (BUCKETS - 1)] = true;
  }

  /** The connection for a read that follows no other call. Null if it must take its key's usual one. */
  Link pick(Operation<?> read, Routes routes) {
    if (read.attempts != 0 || hasWrittenAtOne) return null;
    // The level of a quorumGet is a number of replies, and 0 stands for a majority.
    int level = read.request.body()[0];
    boolean isQuorum = read.request.opcode() == Wire.QUORUM_GET
        ? level == 0 && !hasSerialWrite[read.hash & (BUCKETS - 1)]
        : level == Consistency.QUORUM.level;
    Link link = isQuorum ? routes.pickReader(read.hash, reads++ / RUN_READS) : null;
    return link != null && !link.isSilent && link.hasRoom() && link.queue.size() == 0 ? link : null;
  }
}
