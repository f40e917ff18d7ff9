package memdb.client;

/** How many replicas an operation waits for. A call takes it as an option. */
public enum Consistency implements Option {
  /** One replica. A read may miss writes that were acknowledged. */
  ONE(1),
  /** A majority of the replicas. A read returns the last write that was acknowledged at this level. */
  QUORUM(2),
  /** Every replica. */
  ALL(3),
  /** A majority, by consensus on the key. Operations are linearizable, and a write has its effect exactly once. */
  SERIAL(4);

  final int level;

  Consistency(int level) {
    this.level = level;
  }
}
