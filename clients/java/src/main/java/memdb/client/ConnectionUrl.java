package memdb.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A parsed connection URL (protocol/PROTOCOL.md#connection-url). Its error messages never contain the secret. */
final class ConnectionUrl {
  private static final String FORM =
      "memdb://KEYID:SECRET@host:port,host:port/?timeout=2000&consistency=quorum&tls=true";
  /** Allows slashes in the secret, since plain base64 has them. */
  private static final Pattern PARTS =
      Pattern.compile("memdb://([^@]*)@([^@/?#]*)/?(?:\\?([^#]*))?", Pattern.CASE_INSENSITIVE);
  private static final Pattern QUOTED = Pattern.compile("([\"'])(.*)\\1", Pattern.DOTALL);

  final String keyId;
  final byte[] secret;
  final List<Address> seeds;
  long timeoutMs = 2000;
  Consistency consistency = Consistency.QUORUM;
  /** Null where the URL names none. */
  String zone;
  String keyPrefix = "";
  /** Null where the URL says nothing of TLS. */
  Boolean tls;
  Path caFile;

  ConnectionUrl(String url) {
    if (url == null) throw Failures.badArgument("The URL of the cluster is null: is the variable set that holds it?");
    Matcher parts = PARTS.matcher(unwrapped(url));
    if (!parts.matches()) throw Failures.badArgument("The URL must have the form " + FORM + ".");
    String[] key = parts.group(1).split(":", 2);
    if (key.length < 2) {
      throw Failures.badArgument(
          "The URL names no secret: write memdb://KEYID:SECRET@host, as `memdb keygen` prints it.");
    }
    keyId = decoded(key[0], "key id");
    if (!keyId.matches("[\\w.-]{1,64}")) {
      throw Failures.badArgument("The key id in the URL must be 1 to 64 of A-Z a-z 0-9 . _ -.");
    }
    secret = secret(unwrapped(decoded(key[1], "secret")));
    // In a URL the percent sign before the zone of an IPv6 address is encoded.
    seeds =
        Stream.of(parts.group(2).split(",", -1)).map(host -> Address.parse(host.strip().replace("%25", "%"))).toList();
    if (parts.group(3) != null) readParameters(parts.group(3));
  }

  private void readParameters(String query) {
    Set<String> seen = new HashSet<>();
    for (String parameter : query.split("&")) {
      if (parameter.isEmpty()) continue;
      String[] pair = parameter.split("=", 2);
      if (!seen.add(pair[0])) throw Failures.badArgument("The URL sets " + pair[0] + " twice.");
      readParameter(pair[0], pair.length == 2 ? pair[1] : "");
    }
    if (caFile == null) return;
    if (Boolean.FALSE.equals(tls)) {
      throw Failures.badArgument("The URL names a ca and says tls=false: leave out one of them.");
    }
    tls = true;
  }

  private void readParameter(String name, String value) {
    switch (name) {
      case "timeout" -> {
        timeoutMs = value.matches("\\d{1,10}") ? Long.parseLong(value) : 0;
        require(timeoutMs >= 1 && timeoutMs <= Integer.MAX_VALUE,
            "timeout in the URL must be a whole number of milliseconds, at least 1: timeout=2000.");
      }
      case "consistency" -> {
        require(value.matches("one|quorum|all|serial"),
            "consistency in the URL must be one of one, quorum, all, serial.");
        consistency = Consistency.valueOf(value.toUpperCase(Locale.ROOT));
      }
      case "zone" -> {
        zone = decoded(value, "zone");
        require(!zone.isEmpty(), "zone in the URL must be the name of a zone, as in node.zone: zone=eu-west-1a.");
      }
      case "keyPrefix" -> keyPrefix = decoded(value, "keyPrefix");
      case "tls" -> {
        require(value.matches("true|false"), "tls in the URL must be true or false.");
        tls = value.equals("true");
      }
      case "ca" -> caFile = path(decoded(value, "ca"));
      default -> throw Failures.badArgument("The URL has the unknown parameter \"" + name
          + "\"; known are timeout, consistency, zone, keyPrefix, tls and ca.");
    }
  }

  private static Path path(String text) {
    String advice = "ca in the URL must be the path of a file, percent-encoded: ca=/etc/memdb/ca.pem.";
    require(!text.isEmpty(), advice);
    try {
      return Path.of(text);
    } catch (InvalidPathException noPath) {
      throw Failures.badArgument(advice);
    }
  }

  private static byte[] secret(String text) {
    if (text.matches("\\p{XDigit}{64}")) return HexFormat.of().parseHex(text);
    require(text.matches("[\\w+/-]{43}=?"), "The secret must be 32 bytes in base64url, 43 characters; this one has "
        + text.length() + ". Make one with `memdb keygen`.");
    return Base64.getUrlDecoder().decode(text.replace('+', '-').replace('/', '_'));
  }

  /** Strips the blanks, line ends and quotes that shells, env files and secret stores leave around a URL. */
  private static String unwrapped(String text) {
    Matcher quoted = QUOTED.matcher(text.strip());
    return (quoted.matches() ? quoted.group(2) : text).strip();
  }

  private static String decoded(String text, String what) {
    try {
      // URLDecoder decodes form data, in which a plus sign would stand for a blank.
      return URLDecoder.decode(text.replace("+", "%2B"), UTF_8);
    } catch (IllegalArgumentException repeatsTheText) {
      throw Failures.badArgument(
          "The " + what + " in the URL has a percent sign that encodes nothing; a percent sign itself is %25.");
    }
  }

  private static void require(boolean holds, String advice) {
    if (!holds) throw Failures.badArgument(advice);
  }
}
