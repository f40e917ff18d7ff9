package memdb.client;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Where a node listens. The host is resolved anew for each connection. */
record Address(String host, int port) {
  private static final int DEFAULT_PORT = 10_000;
  private static final Pattern FORM =
      Pattern.compile("(?:\\[([0-9A-Fa-f:.]+(?:%[\\w.-]+)?)]|([^\\s:\\[\\]]+))(?::(\\d{1,5}))?");

  /** Reads "host:port", "host", "[::1]:port" or "[::1]". */
  static Address parse(String text) {
    Matcher match = FORM.matcher(text);
    if (!match.matches()) {
      throw Failures.badArgument("\"" + text + "\" is no host:port. IPv6 addresses go in brackets: [::1]:10000.");
    }
    int port = match.group(3) == null ? DEFAULT_PORT : Integer.parseInt(match.group(3));
    if (port < 1 || port > 65_535) throw Failures.badArgument("The port in \"" + text + "\" must be 1 to 65535.");
    return new Address(match.group(1) == null ? match.group(2) : match.group(1), port);
  }

  static String listed(List<Address> addresses) {
    return addresses.stream().map(Address::toString).collect(Collectors.joining(", "));
  }

  @Override
  public String toString() {
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
  }
}
