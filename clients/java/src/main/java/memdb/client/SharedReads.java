package memdb.client;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Shares a client's quorum reads of keys among the replicas of its nearest zone, so that the first replica does not
 * answer them all (docs/design/placement.md#one-order). All other calls take the key's <b>usual</b> connection.
 *
 * <p>Invariant: the unfinished calls of a bucket of keys are either all shared reads on one connection, or none is.
 */
final class SharedReads {
  /** So many reads in a row go to one replica, and can share a message. */
  private static final int RUN_READS = 64;

  /** The unfinished shared reads of each bucket, the earliest first. */
  private final Map<Integer, Set<SingleOperation<?>>> byBucket = new HashMap<>();
  /** How many unfinished calls of each bucket are on the usual connection, apart from plain writes. */
  private final int[] usual = new int[WriteOrder.BUCKETS];
  /** A quorumGet at another replica might take a key with serial writes from its proposer. */
  private final boolean[] hasSerialWrite = new boolean[WriteOrder.BUCKETS];
  /** Another replica may lack such a write even after its answer. */
  private boolean hasWrittenAtOne;
  /** It begins at random, so that short-lived clients begin with different replicas. */
  private long reads = ThreadLocalRandom.current().nextInt(1 << 16) * (long) RUN_READS;

  void noteWrite(int level) {
    hasWrittenAtOne |= level == Consistency.ONE.level;
  }

  void noteSerialWrite(int hash) {
    hasSerialWrite[WriteOrder.bucket(hash)] = true;
  }

  /** Enters a read whose bucket has no unfinished plain write. Returns null if it must take the usual connection. */
  Link share(SingleOperation<?> read, int hash, Routes routes) {
    int bucket = WriteOrder.bucket(hash);
    if (usual[bucket] != 0 || read.attempts != 0 || hasWrittenAtOne) return null;
    // The level of a quorumGet is a number of replies, and 0 stands for a majority.
    int level = read.request.body()[0];
    boolean isQuorum = read.request.opcode() == Wire.QUORUM_GET
        ? level == 0 && !hasSerialWrite[bucket]
        : level == Consistency.QUORUM.level;
    if (!isQuorum) return null;
    SingleOperation<?> earliest = earliestOf(hash);
    Link link = earliest == null ? routes.pickReader(hash, reads++ / RUN_READS) : earliest.link;
    if (link == null || link.isSilent || link.owesManyAbandoned()) return null;
    // Behind an earlier one it must wait, or all of those would be recalled.
    if (earliest == null && (!link.hasRoom() || link.queue.size() > 0)) return null;
    byBucket.computeIfAbsent(bucket, absent -> new LinkedHashSet<>()).add(read);
    return link;
  }

  /**
   * Call it before any other call on a key. It sends the shared reads again on the usual connection, so a key's calls
   * keep their order, and no write waits.
   */
  void recall(int hash, Routes routes) {
    for (SingleOperation<?> read = earliestOf(hash); read != null; read = earliestOf(hash)) read.recall(routes);
  }

  void enterUsual(int hash) {
    usual[WriteOrder.bucket(hash)]++;
  }

  void leaveUsual(int hash) {
    usual[WriteOrder.bucket(hash)]--;
  }

  void leaveShared(SingleOperation<?> read, int hash) {
    Set<SingleOperation<?>> ofBucket = byBucket.get(WriteOrder.bucket(hash));
    ofBucket.remove(read);
    if (ofBucket.isEmpty()) byBucket.remove(WriteOrder.bucket(hash));
  }

  private SingleOperation<?> earliestOf(int hash) {
    Set<SingleOperation<?>> ofBucket = byBucket.isEmpty() ? null : byBucket.get(WriteOrder.bucket(hash));
    return ofBucket == null ? null : ofBucket.iterator().next();
  }
}
