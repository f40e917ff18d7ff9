package memdb.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.math.BigInteger;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Makes keys of parts, exactly as the TypeScript client's {@code keyOf} does. Such keys sort as their parts do, and no
 * part can reach into another. A part is a {@code String}, an {@code Integer}, {@code Long} or {@code BigInteger}, or
 * an {@code Instant}, of which the milliseconds count. Each method throws {@link MemDbException} for anything else.
 *
 * <pre>{@code
 * db.set(Keys.of("order", customer, 42), "paid");
 * for (RangeRow row : db.range(Range.prefix(Keys.prefix("order", customer)))) show(Keys.parts(row.key()).get(2));
 * }</pre>
 */
public final class Keys {
  static final String SEPARATOR = "#:";
  private static final String EMPTY_STRING = "%";
  private static final int DIGITS_MAX = 26;
  private static final Pattern ESCAPED = Pattern.compile("[\\x00-%:;]");
  private static final Pattern ESCAPE = Pattern.compile("[%;]([0-9A-F]{2})");
  private static final Pattern INTEGER = Pattern.compile("#[A-Za-z][0-9]{1,26}");
  private static final DateTimeFormatter DATE =
      DateTimeFormatter.ofPattern("'#'uuuu-MM-dd'T'HH.mm.ss.SSS'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);
  private static final Instant FIRST = Instant.parse("0000-01-01T00:00:00Z");
  private static final Instant LAST = Instant.parse("9999-12-31T23:59:59.999999999Z");

  private Keys() {}

  /** {@return the key with these parts} */
  public static String of(Object... parts) {
    if (Arguments.given("list of parts", parts).length == 0) throw Failures.badArgument("A key has at least one part.");
    return Arrays.stream(parts).map(Keys::encode).collect(Collectors.joining(SEPARATOR));
  }

  /** {@return the prefix of all keys that have these parts and further ones} */
  public static String prefix(Object... parts) {
    return of(parts) + SEPARATOR;
  }

  /** {@return the parts of a key or a prefix} An integer is a {@code Long}, unless it needs a {@code BigInteger}. */
  public static List<Object> parts(String key) {
    boolean isPrefix = Arguments.given("key", key).endsWith(SEPARATOR);
    List<Object> parts = new ArrayList<>();
    for (String text : key.substring(0, key.length() - (isPrefix ? SEPARATOR.length() : 0)).split(SEPARATOR, -1)) {
      Object part = decode(text);
      if (part == null || !encode(part).equals(text)) {
        throw Failures.badArgument("\"" + key + "\" is no key that Keys.of has made.");
      }
      parts.add(part);
    }
    return List.copyOf(parts);
  }

  private static String encode(Object part) {
    if (part instanceof String text) return encodeString(text);
    if (part instanceof BigInteger integer) return encodeInteger(integer);
    if (part instanceof Integer || part instanceof Long || part instanceof Short || part instanceof Byte) {
      return encodeInteger(BigInteger.valueOf(((Number) part).longValue()));
    }
    if (part instanceof Instant time) {
      if (!time.isBefore(FIRST) && !time.isAfter(LAST)) return DATE.format(time);
      throw Failures.badArgument("A time in a key must lie in the years 0 to 9999.");
    }
    String given = part == null ? "null" : part.getClass().getSimpleName();
    throw Failures.badArgument("A part of a key is a String, a whole number or an Instant, not " + given + ".");
  }

  private static String encodeString(String text) {
    if (!UTF_8.newEncoder().canEncode(text)) {
      throw Failures.badArgument("A part of a key has half of a surrogate pair, which UTF-8 cannot hold.");
    }
    if (text.isEmpty()) return EMPTY_STRING;
    return ESCAPED.matcher(text).replaceAll(found -> {
      char one = found.group().charAt(0);
      return String.format(Locale.ROOT, "%c%02X", one <= '%' ? '%' : ';', (int) one);
    });
  }

  private static String encodeInteger(BigInteger integer) {
    String digits = integer.abs().toString();
    int count = Arguments.within("The digits of an integer in a key", digits.length(), 1, DIGITS_MAX);
    if (integer.signum() < 0) return "#" + (char) ('Z' + 1 - count) + complementOf(digits);
    return "#" + (char) ('a' - 1 + count) + digits;
  }

  /** Null for no part. The caller checks any other result by encoding it. */
  private static Object decode(String text) {
    if (text.equals(EMPTY_STRING)) return "";
    if (!text.startsWith("#")) {
      return ESCAPE.matcher(text)
          .replaceAll(found -> Matcher.quoteReplacement(Character.toString(Integer.parseInt(found.group(1), 16))));
    }
    if (INTEGER.matcher(text).matches()) {
      String digits = text.substring(2);
      BigInteger integer = new BigInteger(text.charAt(1) < 'a' ? "-" + complementOf(digits) : digits);
      return integer.bitLength() < Long.SIZE ? (Object) integer.longValue() : integer;
    }
    try {
      return DATE.parse(text, Instant::from);
    } catch (DateTimeParseException noDate) {
      return null;
    }
  }

  private static String complementOf(String digits) {
    return digits.chars().mapToObj(digit -> Integer.toString('9' - digit)).collect(Collectors.joining());
  }
}
