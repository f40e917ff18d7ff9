package memdb.client;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The examples of protocol/PROTOCOL.md. Tests run in clients/java. */
final class ProtocolDocument {
  final String text;
  /** The examples that a test has asked for. */
  final Set<String> used = new TreeSet<>();

  ProtocolDocument() {
    try {
      text = Files.readString(Path.of("../../protocol/PROTOCOL.md"));
    } catch (IOException unreadable) {
      throw new UncheckedIOException(unreadable);
    }
  }

  /** Those before the part that concerns nodes alone. */
  Set<String> examplesForClients() {
    String part = text.substring(0, text.indexOf("\n## Between nodes"));
    return Pattern.compile("```hex (\\S+)").matcher(part).results()
        .map(found -> found.group(1))
        .collect(Collectors.toCollection(TreeSet::new));
  }

  byte[] bytes(String name) {
    Matcher block = Pattern.compile("```hex " + name + "\n(.*?)```", Pattern.DOTALL).matcher(text);
    assertTrue(block.find(), name);
    used.add(name);
    return HexFormat.of().parseHex(block.group(1).replaceAll(";.*", "").replaceAll("\\s", ""));
  }

  /** The example as it arrives, one byte at a time. */
  Frame frame(String name) {
    FrameInput input = new FrameInput(new ByteArrayInputStream(bytes(name)) {
      @Override
      public int read(byte[] into, int at, int length) {
        return super.read(into, at, 1);
      }
    });
    try {
      return input.await();
    } catch (IOException unreadable) {
      throw new UncheckedIOException(unreadable);
    }
  }

  /** For examples that show a body alone. */
  Frame body(String name) {
    byte[] body = bytes(name);
    return new Frame(0, Wire.FLAG_REPLY, 0, 0, 0, new BodyReader(body, 0, body.length));
  }
}
