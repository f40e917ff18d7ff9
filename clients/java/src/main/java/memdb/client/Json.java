package memdb.client;

import java.math.BigDecimal;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads JSON, whose strings keep their escapes, and writes scalars. */
final class Json {
  private static final int DEPTH_MAX = 256;
  private static final Pattern LITERAL = Pattern.compile("true|false|null|(-?(0|[1-9]\\d*)(\\.\\d+)?([eE][+-]?\\d+)?)");
  private static final Pattern STRING =
      Pattern.compile("((?:[^\"\\\\\\x00-\\x1f]++|\\\\[\"\\\\/bfnrt]|\\\\u\\p{XDigit}{4})*+)\"");

  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  private final String text;
  private int at;

  private Json(String text) {
    this.text = text;
  }

  /** Returns a Map, List, String or Double, or null for another literal. Throws IllegalArgumentException for any other text. */
  static Object parse(String text) {
    Json json = new Json(text);
    Object value = json.value(0);
    json.require(text.substring(json.at).isBlank());
    return value;
  }

  /** Writes what an index can have, as JavaScript does. Throws MemDbException for anything else. */
  static String scalar(Object value) {
    if (value == null || value instanceof Boolean) return String.valueOf(value);
    if (value instanceof Instant time) return scalar(TIME.format(time));
    if (value instanceof Number number && Double.isFinite(number.doubleValue())) {
      return new BigDecimal(number.toString()).stripTrailingZeros().toPlainString();
    }
    if (!(value instanceof String string)) {
      throw Failures.badArgument("A value in a query is text, a finite number, a boolean, an Instant or null, not " + value
          + ".");
    }
    StringBuilder quoted = new StringBuilder("\"");
    string.codePoints().forEach(code -> {
      int named = "\"\\\b\f\n\r\t".indexOf(code);
      if (named >= 0) quoted.append('\\').append("\"\\bfnrt".charAt(named));
      else if (code < ' ' || Character.getType(code) == Character.SURROGATE) quoted.append(String.format("\\u%04x", code));
      else quoted.appendCodePoint(code);
    });
    return quoted.append('"').toString();
  }

  private Object value(int depth) {
    require(depth < DEPTH_MAX);
    if (takes('{')) return object(depth + 1);
    if (takes('[')) return array(depth + 1);
    if (takes('"')) return take(STRING);
    String number = take(LITERAL);
    return number == null ? null : Double.valueOf(number);
  }

  private Map<String, Object> object(int depth) {
    Map<String, Object> fields = new HashMap<>();
    while (!takes('}')) {
      require((fields.isEmpty() || takes(',')) && takes('"'));
      String name = take(STRING);
      require(takes(':'));
      fields.put(name, value(depth));
    }
    return fields;
  }

  private List<Object> array(int depth) {
    List<Object> items = new ArrayList<>();
    while (!takes(']')) {
      require(items.isEmpty() || takes(','));
      items.add(value(depth));
    }
    return items;
  }

  /** Returns the first group. */
  private String take(Pattern token) {
    Matcher found = token.matcher(text).region(at, text.length());
    require(found.lookingAt());
    at = found.end();
    return found.group(1);
  }

  private boolean takes(char expected) {
    while (at < text.length() && text.charAt(at) <= ' ') at++;
    if (at == text.length() || text.charAt(at) != expected) return false;
    at++;
    return true;
  }

  private void require(boolean holds) {
    if (!holds) throw new IllegalArgumentException("unexpected JSON at " + at);
  }
}
