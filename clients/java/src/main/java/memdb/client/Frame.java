package memdb.client;

/** A frame that arrived. Its body lies in the buffer of the connection, and is good until the next read. */
record Frame(int opcode, int flags, int correlation, long counter, long epoch, BodyReader body) {
  boolean has(int flag) {
    return (flags & flag) != 0;
  }
}
