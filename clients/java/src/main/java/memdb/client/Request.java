package memdb.client;

import java.util.function.Function;

/**
 * An encoded request: which rules hold for it, where it goes, and how its reply is read. The reader throws
 * MalformedException before anything of a broken reply was used.
 */
record Request<T>(int opcode, Kind kind, byte[] body, Target target, Function<Frame, T> reader) {
  enum Kind {
    /** A plain read of keys. */
    READ,
    /** A plain write of keys. It keeps its place among the writes to its keys. */
    WRITE,
    /** Any other request without an effect. It may be repeated. */
    QUESTION,
    /** A plain add to a counter, or its deletion. */
    ADD,
    /** One attempt of a serial operation. */
    SERIAL,
    /** The long poll of a watch or a worker. It may take seconds, and counts neither as silence nor towards maxInFlight. */
    HELD,
    /** An internal request of the client, bound to one connection. It is never retried. */
    OWN;

    /** Whether it changes something. Once sent, such a request is sent again only if it was answered not-applied. */
    boolean acts() {
      return this == WRITE || this == ADD || this == SERIAL;
    }

    /** Whether the client's overload control applies to it. */
    boolean isPlain() {
      return this == READ || this == WRITE;
    }
  }

  /**
   * The replicas of a key or counter, or of a partition if the name is null. Skips the first {@code skip}.
   * Unless {@code node} is 0, the request is for that node alone, and is never retried.
   */
  record Target(byte[] name, boolean isCounter, int partition, int skip, int node) {
    static Target key(byte[] key) {
      return new Target(key.clone(), false, 0, 0, 0);
    }

    static Target counter(byte[] name) {
      return new Target(name.clone(), true, 0, 0, 0);
    }

    static Target partition(int partition) {
      return new Target(null, false, partition, 0, 0);
    }

    static Target node(int number) {
      return new Target(null, false, 0, 0, number);
    }

    Target skipping(int count) {
      return new Target(name, isCounter, partition, count, node);
    }
  }
}
