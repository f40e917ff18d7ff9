package memdb.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Guards a deletion of keys with parts (docs/reference/ranges.md). Names have one character for each byte here. */
final class DeletedParts {
  /** The first part may follow other text, such as the prefix of an application. */
  private static final Pattern TIME = Pattern.compile("(^|:)#[0-9]{4}-[^:]*\\z");
  private static final Pattern INTEGER = Pattern.compile("(^|:)#[A-Za-z][0-9]+\\z");

  private final String prefix;
  private final boolean mayBePart;
  private final List<String[]> withParts;

  /** Throws MemDbException if the prefix shows a slip by itself. */
  DeletedParts(Range range) {
    prefix = new String(range.prefix, ISO_8859_1);
    if (prefix.contains(Keys.SEPARATOR) && !prefix.endsWith(Keys.SEPARATOR)) throw openPart().here();
    mayBePart = !prefix.isEmpty() && !prefix.endsWith(":") && !prefix.endsWith("/");
    withParts = Stream.of(range.start, range.end == null ? new byte[0] : range.end)
        .map(bound -> new String(bound, ISO_8859_1))
        .filter(bound -> bound.contains("#"))
        .map(bound -> bound.split(Keys.SEPARATOR, -1))
        .toList();
  }

  /** Whether a key could show a slip. */
  boolean needsKeys() {
    return mayBePart || !withParts.isEmpty();
  }

  /** Why no key may be deleted beside this one, or null. */
  MemDbException refusalOf(byte[] stored) {
    String key = new String(stored, ISO_8859_1);
    if (mayBePart && key.startsWith("#", key.indexOf(':', prefix.length()) - 1)) return openPart();
    String[] parts = key.split(Keys.SEPARATOR, -1);
    for (String[] bound : withParts) {
      int at = Arrays.mismatch(bound, parts);
      if (at < 0 || at >= Math.min(bound.length, parts.length) || bound[at].isEmpty() || parts[at].isEmpty()) continue;
      if (typeOf(bound[at]).equals(typeOf(parts[at]))) continue;
      return new MemDbException(ErrorCode.BAD_REQUEST, "Nothing was deleted, since part " + (at + 1) + " of a bound is "
          + typeOf(bound[at]) + ", and in the key \"" + Arguments.text(stored) + "\" it is " + typeOf(parts[at]) + ".");
    }
    return null;
  }

  private static String typeOf(String part) {
    if (TIME.matcher(part).find()) return "a time";
    return INTEGER.matcher(part).find() ? "an integer" : "a string";
  }

  private static MemDbException openPart() {
    return new MemDbException(ErrorCode.BAD_REQUEST, "Nothing was deleted, since the prefix ends inside a part, and so"
        + " would take the keys with a longer part too. Make it with Keys.prefix, and delete the key without further"
        + " parts by itself.");
  }
}
