package memdb.client;

import java.io.IOException;
import java.io.InputStream;

/** Cuts a stream into frames. It holds at most twice what has arrived of a frame, whatever length is announced. */
final class FrameInput {
  private static final int BUFFER_BYTES = 65_536;

  private final InputStream stream;
  private byte[] buffer = new byte[BUFFER_BYTES];
  private int start;
  private int end;
  private int frameBytesMax = Wire.HANDSHAKE_FRAME_BYTES_MAX;

  FrameInput(InputStream stream) {
    this.stream = stream;
  }

  /** Allows long frames, once the other side has authenticated. */
  void trust() {
    frameBytesMax = Wire.REPLY_BYTES_MAX;
  }

  /** Waits for more bytes; false at the end of the stream. All whole frames must have been taken before. */
  boolean fill() throws IOException {
    int held = end - start;
    if (start > 0 || held == buffer.length) {
      int wanted = Math.max(BUFFER_BYTES, Math.min(2 * held, frameBytesMax));
      byte[] next = wanted == buffer.length ? buffer : new byte[wanted];
      System.arraycopy(buffer, start, next, 0, held);
      buffer = next;
      start = 0;
      end = held;
    }
    int count = stream.read(buffer, end, buffer.length - end);
    if (count < 0) return false;
    end += count;
    return true;
  }

  /** The next frame, or null while it has not arrived whole. Throws MalformedException. */
  Frame next() {
    if (end - start < 4) return null;
    long length = 4 + new BodyReader(buffer, start, end).u32();
    if (length < Wire.HEADER_BYTES || length > frameBytesMax) {
      throw new MalformedException("a frame of " + length + " bytes");
    }
    if (end - start < length) return null;
    BodyReader frame = new BodyReader(buffer, start + 4, start + (int) length);
    start += (int) length;
    int version = frame.u8();
    if (version != Wire.VERSION) throw new MalformedException("a frame of version " + version);
    int opcode = frame.u8();
    int flags = frame.u16();
    if ((flags & ~Wire.FLAGS_KNOWN) != 0) throw new MalformedException("a frame with the flags " + flags);
    int correlation = (int) frame.u32();
    frame.skip(4); // Only requests have a deadline.
    return new Frame(opcode, flags, correlation, frame.u53(), frame.u32(), frame);
  }

  /** Waits for the next frame; null at the end of the stream. */
  Frame await() throws IOException {
    for (;;) {
      Frame frame = next();
      if (frame != null || !fill()) return frame;
    }
  }
}
