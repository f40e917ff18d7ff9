package memdb.client;

/** A frame that is to be sent. The body is not changed any more, so the writing thread needs no copy of it. */
record OutgoingFrame(
    int opcode, int flags, int correlation, long deadlineMs, long counter, long epoch, byte[] body, Terms terms) {
  OutgoingFrame(int opcode, int flags, int correlation, long deadlineMs, long counter, long epoch, byte[] body) {
    this(opcode, flags, correlation, deadlineMs, counter, epoch, body, Terms.EMPTY);
  }

  /** A handshake frame, whose other fields are 0. */
  OutgoingFrame(int opcode, int flags, byte[] body) {
    this(opcode, flags, 0, 0, 0, 0, body);
  }

  byte[] header() {
    return new BodyWriter(Wire.HEADER_BYTES)
        .u32(Wire.HEADER_BYTES - 4 + body.length + terms.length()).u8(Wire.VERSION).u8(opcode)
        .u16(flags | terms.flags()).u32(correlation).u32(deadlineMs).u64(counter).u32(epoch)
        .finish();
  }

  byte[] bytes() {
    int length = Wire.HEADER_BYTES + body.length + terms.length();
    return new BodyWriter(length).bytes(header()).bytes(body).bytes(terms.bytes()).finish();
  }
}
