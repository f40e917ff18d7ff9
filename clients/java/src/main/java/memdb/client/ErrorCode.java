package memdb.client;

/** Why an operation failed. The names are those of the protocol, and are never given another meaning. */
public enum ErrorCode {
  /** An argument, a URL or a request cannot be understood. */
  BAD_REQUEST(1, false),
  /** The id or the secret of the access key is wrong, or its role is not client. */
  AUTHENTICATION_FAILED(2, false),
  /** The role of the key may not do this. */
  NOT_PERMITTED(3, false),
  /** Client and node have no version of the protocol in common. */
  UNSUPPORTED_VERSION(4, false),
  /** A frame is longer than the node takes. */
  FRAME_TOO_LARGE(5, false),
  /** One side speaks TLS and the other does not, or the certificate is not trusted. */
  TLS_FAILED(6, false),
  /** A key has at least one byte. */
  KEY_EMPTY(10, false),
  /** The key is longer than the cluster's {@code limits.max_key}. */
  KEY_TOO_LARGE(11, false),
  /** The value is longer than the cluster's {@code limits.max_value}. */
  VALUE_TOO_LARGE(12, false),
  /** A call has too many keys or elements, or they do not fit into one reply. */
  BATCH_TOO_LARGE(13, false),
  /** No node could be reached, or too few replicas for this consistency. */
  UNAVAILABLE(20, true),
  /** The cluster has more requests than it can handle. */
  OVERLOADED(21, true),
  /** No answer came in time. */
  TIMEOUT(22, true),
  /** The connection ended before the answer came. */
  CONNECTION_LOST(23, true),
  /** Client and node use different topologies, and did not agree on one in time. */
  WRONG_EPOCH(24, true),
  /** The node waits for other nodes, to found the cluster or to be admitted after a restart. */
  NOT_FOUNDED(25, true),
  /** The node is stopping. */
  SHUTTING_DOWN(26, true),
  /** The node's disk is full. */
  STORAGE_FULL(27, true),
  /** The node has reached its {@code storage.max_memory}. */
  MEMORY_FULL(28, true),
  /** The session token is too far ahead of this cluster. */
  CLOCK_AHEAD(29, true),
  /** The node does not own the key, and may not forward the request. */
  NOT_REPLICA(30, true),
  /** The node could not write to its disk, and is about to end. */
  STORAGE_FAILED(31, true),
  /** The value of the counter would leave the range of a long, or has left it. */
  COUNTER_OVERFLOW(32, false),
  /** An addition found a value that is not a 64-bit integer, or would make a score NaN. */
  NO_NUMBER(33, false),
  /** The key holds another type than the call works on: a value, hash, set, sorted set, list or space. */
  WRONG_TYPE(34, false),
  /** The key takes only serial operations. */
  SERIAL_KEY(40, false),
  /** This release or configuration of the node cannot do the operation. */
  NOT_SUPPORTED(41, false),
  /** The key no longer remembers the outcome of this serial operation. */
  OPERATION_FORGOTTEN(42, false),
  /** A read of many keys of a space can no longer go on at the moment at which it began. */
  SNAPSHOT_LOST(43, false),
  /** The node belongs to another cluster. */
  WRONG_CLUSTER(50, false),
  /** Two nodes have one identity or one address. */
  DUPLICATE_NODE(51, false),
  /** A node dialed itself. */
  SAME_NODE(52, false),
  /** The client was closed. */
  CLIENT_CLOSED(60, false),
  /** The calling thread was interrupted, or the future was cancelled. */
  ABORTED(61, false),
  /** Too many operations wait in the client. */
  QUEUE_FULL(62, true),
  /** An add of a transaction would pass its bound. */
  OUT_OF_BOUNDS(63, false),
  /** The write would give two rows the same fields in a unique index. */
  DUPLICATE(64, false),
  /** The call needs an index that is not complete yet. */
  INDEX_BUILDING(65, true),
  /** This attempt of a job no longer has its lease, so it cannot finish the job. */
  LEASE_LOST(66, false),
  /** The job was first due over seven days ago, so its receipt may be gone. */
  TOO_LATE(67, false);

  final int number;
  /** The default. An error that a node sends has its own flag. */
  final boolean isRetryable;

  ErrorCode(int number, boolean isRetryable) {
    this.number = number;
    this.isRetryable = isRetryable;
  }

  /** Null for an unknown number, from a later release. */
  static ErrorCode of(int number) {
    for (ErrorCode code : values()) {
      if (code.number == number) return code;
    }
    return null;
  }
}
