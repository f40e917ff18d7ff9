package memdb.client;

import java.util.Arrays;

/** Tells the states of a key apart. It is a stamp, or for a reply without one the counter -1 and a hash. */
record ReadVersion(long counter, long node) {
  /** The offset of the stamp in the body of a reply to quorumGet. */
  private static final int QUORUM_STAMP_OFFSET = 4;

  /** The version that the reply to a read shows. Throws MalformedException. */
  static ReadVersion of(Frame reply) {
    BodyReader body = reply.body().fork();
    int opcode = reply.opcode();
    if (opcode == Wire.QUORUM_GET) body.bytes(QUORUM_STAMP_OFFSET);
    else if (opcode != Wire.GET && opcode != Wire.CONTAINS && opcode != Wire.QUERY) {
      return new ReadVersion(-1, Arrays.hashCode(body.bytes(body.remaining())));
    }
    return of(body.stamp());
  }

  static ReadVersion of(Stamp stamp) {
    return new ReadVersion(stamp.counter(), stamp.node());
  }

  boolean mayBeOlderThan(ReadVersion other) {
    return counter < other.counter || (counter == other.counter && node != other.node);
  }
}
