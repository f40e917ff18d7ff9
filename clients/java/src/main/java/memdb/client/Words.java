package memdb.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/** Makes the words of Redis commands, and encodes them (protocol/PROTOCOL.md#commands). */
final class Words {
  private static final int RESP_VERSION = 2;
  /** A node closes the connection on a frame beyond the longest key and value. The rest is for the operation id. */
  private static final int BYTES_MAX = Wire.VALUE_BYTES_MAX - 32;

  private Words() {}

  /** Each part is bytes, text, a whole number, or a collection of parts. */
  static List<byte[]> of(Object... parts) {
    List<byte[]> words = new ArrayList<>();
    for (Object part : parts) add(words, part);
    return words;
  }

  /** The options of SET for an expiry. */
  static List<byte[]> of(Expiry expiry) {
    return expiry.option() == 0 ? List.of() : of(expiry.option() == Wire.OPTION_TTL ? "px" : "pxat", expiry.ms());
  }

  /** Each write follows the number of its words, as in a commit. */
  static List<byte[]> counted(List<List<byte[]>> writes) {
    List<byte[]> words = new ArrayList<>();
    for (List<byte[]> write : writes) words.addAll(of(write.size(), write));
    return words;
  }

  /** One character for each byte, so that names can be the keys of a map, and sort as their bytes do. */
  static String id(byte[] name) {
    return new String(name, ISO_8859_1);
  }

  /** Throws MemDbException for too many bytes. */
  static byte[] encode(List<List<byte[]>> commands) {
    long length = 1 + 4L * commands.size();
    for (List<byte[]> words : commands) {
      for (byte[] word : words) length += 4 + word.length;
    }
    if (length > BYTES_MAX) throw Failures.commandTooLarge(length).here();
    BodyWriter encoded = new BodyWriter((int) length).u8(RESP_VERSION);
    for (List<byte[]> words : commands) {
      encoded.u32(words.size());
      for (byte[] word : words) encoded.u32(word.length).bytes(word);
    }
    return encoded.finish();
  }

  private static void add(List<byte[]> words, Object part) {
    if (part instanceof Collection<?> parts) parts.forEach(one -> add(words, one));
    else words.add(part instanceof byte[] bytes ? bytes : Arguments.valueBytes(part.toString()));
  }
}
