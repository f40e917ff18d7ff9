package memdb.client;

/** Writes little-endian fields into an array whose length is known in advance. */
final class BodyWriter {
  private final byte[] bytes;
  private int at;

  BodyWriter(int length) {
    bytes = new byte[length];
  }

  BodyWriter u8(int number) {
    bytes[at++] = (byte) number;
    return this;
  }

  BodyWriter u16(int number) {
    return u8(number).u8(number >>> 8);
  }

  BodyWriter u32(long number) {
    return u16((int) number).u16((int) (number >>> 16));
  }

  BodyWriter u64(long number) {
    return u32(number).u32(number >>> 32);
  }

  BodyWriter bytes(byte[] more) {
    System.arraycopy(more, 0, bytes, at, more.length);
    at += more.length;
    return this;
  }

  BodyWriter zeros(int count) {
    at += count;
    return this;
  }

  byte[] finish() {
    if (at != bytes.length) {
      throw new IllegalStateException("invariant: " + at + " of " + bytes.length + " bytes written");
    }
    return bytes;
  }
}
