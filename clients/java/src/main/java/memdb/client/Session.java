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

  Session(long token, long random) {
    counter = token;
    // The top bit tells the ids of clients from those of nodes.
    serialSession = random | Long.MIN_VALUE;
  }

  void observe(long seen) {
    counter = Math.max(counter, seen);
  }

  /** A unique id above all Lamport counters seen, so that keys do not take it for one that they have forgotten. */
  byte[] nextOperationId() {
    return new BodyWriter(Wire.OPERATION_ID_BYTES).u64(++counter).u64(serialSession).finish();
  }
}
