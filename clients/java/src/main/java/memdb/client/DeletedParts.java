package memdb.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Guards a deletion against slips in its bounds, also with keys of parts (docs/reference/ranges.md). Names have one
 * character for each byte here.
 */
final class DeletedParts {
  /** The first part may follow other text, such as the prefix of an application. */
  private static final Pattern TIME = Pattern.compile("(^|:)#[0-9]{4}-[^:]*\\z");
  private static final Pattern INTEGER = Pattern.compile("(^|:)#[A-Za-z][0-9]+\\z");

  private final String prefix;
  private final boolean mayBePart;
  private final List<String[]> withParts;

  /** Throws MemDbException if the range shows a slip by itself. */
  DeletedParts(Range range) {
    if (range.prefix.length == 0 && range.start.length == 0 && range.end == null) {
      throw Failures.badArgument("deleteRange needs a prefix, a start or an end, so that no slip deletes all keys.");
    }
    if (range.limit != Long.MAX_VALUE || range.delimiter.length != 0 || !range.cursor.isEmpty()) {
      throw Failures.badArgument("deleteRange deletes a whole range, and takes no limit, delimiter or cursor.");
    }
    if (range.hasEmptyBound) {
      throw Failures.badArgument("The prefix or start of deleteRange is empty. Leave it out if the range has none.");
    }
    if (isOutside(range.start, range.prefix) || isOutside(range.end, range.prefix)) {
      throw Failures.badArgument("A bound of deleteRange lies outside its prefix. The start and the end are whole keys.");
    }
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

  private static boolean isOutside(byte[] bound, byte[] prefix) {
    if (bound == null || bound.length == 0) return false;
    return !Arrays.equals(bound, 0, Math.min(bound.length, prefix.length), prefix, 0, prefix.length);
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
