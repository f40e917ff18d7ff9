package memdb.client;

/** A received frame. Its body lies in the connection's buffer, and is valid until the next read. */
record Frame(int opcode, int flags, int correlation, long counter, long epoch, BodyReader body) {
  boolean has(int flag) {
    return (flags & flag) != 0;
  }
}
