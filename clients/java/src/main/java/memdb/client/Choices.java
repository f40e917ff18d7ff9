package memdb.client;

import java.util.EnumSet;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The options of one call. An option that was not given is null or 0. */
final class Choices {
  static final Set<NamedOption.Name> TIMEOUT = taking();
  static final Set<NamedOption.Name> CONSISTENCY = taking(NamedOption.Name.CONSISTENCY);
  static final Set<NamedOption.Name> CONSISTENCY_AND_TTL =
      taking(NamedOption.Name.CONSISTENCY, NamedOption.Name.TTL, NamedOption.Name.EXPIRES_AT);
  static final Set<NamedOption.Name> TTL = taking(NamedOption.Name.TTL, NamedOption.Name.EXPIRES_AT);
  static final Set<NamedOption.Name> REPLIES = taking(NamedOption.Name.REPLIES);
  static final Set<NamedOption.Name> WATCH = taking(NamedOption.Name.FROM, NamedOption.Name.COLLECTIONS);
  static final Set<NamedOption.Name> LOCK = taking(NamedOption.Name.LEASE);
  static final Set<NamedOption.Name> CHANGES =
      taking(NamedOption.Name.SINCE, NamedOption.Name.LIVE, NamedOption.Name.WITHOUT_VALUES);
  static final Set<NamedOption.Name> EXPIRY = EnumSet.of(NamedOption.Name.TTL, NamedOption.Name.EXPIRES_AT);
  static final Set<NamedOption.Name> ENQUEUE =
      EnumSet.of(NamedOption.Name.DELAY, NamedOption.Name.AT, NamedOption.Name.KEY, NamedOption.Name.IF_WAITING);
  static final Set<NamedOption.Name> ENQUEUE_AND_TIMEOUT = taking(ENQUEUE.toArray(NamedOption.Name[]::new));
  static final Set<NamedOption.Name> COUNTER =
      EnumSet.of(NamedOption.Name.CONSISTENCY, NamedOption.Name.TTL, NamedOption.Name.EXPIRES_AT);

  private Consistency consistency;
  private long timeoutMs;
  Expiry expiry = Expiry.NEVER;
  /** As on the wire: 0 asks for a majority. */
  int replies;
  String from;
  boolean collections;
  long leaseMs;
  /** The options of changes and jobs. */
  private Map<NamedOption.Name, NamedOption> others = Map.of();

  /** Refuses an option that is not in {@code taken}, rather than ignoring it silently. */
  Choices(String call, Set<NamedOption.Name> taken, Option[] options) {
    for (Option option : Arguments.given("list of options", options)) {
      NamedOption named = Arguments.given("option", option) instanceof NamedOption one ? one : null;
      NamedOption.Name name = named == null ? NamedOption.Name.CONSISTENCY : named.name();
      if (!taken.contains(name)) throw refusal(call, name, taken);
      switch (name) {
        case CONSISTENCY -> consistency = (Consistency) option;
        case TIMEOUT -> timeoutMs = named.number();
        case TTL -> choose(Expiry.after(named.number()));
        case EXPIRES_AT -> choose(Expiry.at(named.number()));
        case REPLIES -> replies = (int) named.number();
        case FROM -> from = named.text();
        case COLLECTIONS -> collections = true;
        case LEASE -> leaseMs = named.number();
        default -> {
          others = new HashMap<>(others);
          others.put(name, named);
        }
      }
    }
  }

  Consistency consistencyOr(Consistency otherwise) {
    return consistency == null ? otherwise : consistency;
  }

  long timeoutMsOr(long otherwise) {
    return timeoutMs == 0 ? otherwise : timeoutMs;
  }

  boolean has(NamedOption.Name name) {
    return others.containsKey(name);
  }

  long number(NamedOption.Name name) {
    return has(name) ? others.get(name).number() : 0;
  }

  String textOr(NamedOption.Name name, String otherwise) {
    return has(name) ? others.get(name).text() : otherwise;
  }

  private void choose(Expiry chosen) {
    if (expiry != Expiry.NEVER && expiry.option() != chosen.option()) {
      throw Failures.badArgument("A value expires after a ttl or at expiresAt: give one of them.");
    }
    expiry = chosen;
  }

  private static Set<NamedOption.Name> taking(NamedOption.Name... names) {
    return EnumSet.of(NamedOption.Name.TIMEOUT, names);
  }

  private static MemDbException refusal(String call, NamedOption.Name name, Set<NamedOption.Name> taken) {
    String known = taken.stream().map(Choices::word).collect(Collectors.joining(", "));
    return Failures.badArgument(call + " does not take the option " + word(name) + "; it takes " + known + ".");
  }

  private static String word(NamedOption.Name name) {
    return Pattern.compile("_(.)").matcher(name.name().toLowerCase(Locale.ROOT))
        .replaceAll(found -> found.group(1).toUpperCase(Locale.ROOT));
  }
}
