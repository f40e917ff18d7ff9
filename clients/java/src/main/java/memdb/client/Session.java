package memdb.client;

/**
 * What this client has seen of the cluster's logical time. It travels in every request, so that whatever a request
 * writes is newer than all that the client had seen.
 */
final class Session {
  private final long serialSession;
  /** The highest Lamport counter of any frame. */
  long counter;
  /** The epoch of the topology that requests are routed by; 0 before the first. */
  long epoch;
  /** The number of cluster resets: how often the client has switched to a diskless cluster's new run. */
  int era;
  /** The answered ids of this era. */
  AnsweredIds answered = new AnsweredIds();

  Session(long token, long random) {
    counter = token;
    // The top bit distinguishes the ids of clients from those of nodes.
    serialSession = random | Long.MIN_VALUE;
  }

  void observe(long seen) {
    counter = Math.max(counter, seen);
  }

  /** A unique id above all Lamport counters seen, so that keys do not take it for one that they have forgotten. */
  byte[] nextOperationId() {
    return new BodyWriter(Wire.OPERATION_ID_BYTES)
        .u64(++counter).u32((int) serialSession + era).u32(serialSession >>> 32).finish();
  }

  /** Whether this client made the id in an earlier era. Each has its own session, since sequences begin anew in it. */
  boolean isOfEarlierEra(BodyReader id) {
    id.skip(8);
    int erasLater = (int) id.u32() - (int) serialSession;
    return id.u32() == serialSession >>> 32 && erasLater >= 0 && erasLater < era;
  }
}
