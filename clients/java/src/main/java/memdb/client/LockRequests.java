package memdb.client;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Encodes the requests of locks, and decodes their replies (protocol/PROTOCOL.md#locks). */
final class LockRequests {
  private static final int REPORTED_MAX = 1024;
  /** The fixed fields of the change that edits a line: no condition, the effect "line", no expiry, and the value after it. */
  private static final String CHANGE_HEAD = "\0\5\1\2";

  /** In a change, each is its ordinal. */
  enum Verb { JOIN, TAKE, RENEW, LEAVE, EVICT, INSERT }

  /** An insert says how long its waiter was held back, and names the client's previous ticket, if any, which it must not pass. */
  record Edit(Verb verb, LockTicket ticket, long waitedMs, String behind) {
    Edit(Verb verb, LockTicket ticket) {
      this(verb, ticket, 0, null);
    }
  }

  /** One version of a lock's key. {@code first} is null if the line is empty. {@code counter} is its stamp's. */
  record View(LockTicket first, Set<String> holders, long counter) {}

  private LockRequests() {}

  /** Applies the edits, if any, and returns the line after them; nothing if the key holds another value. */
  static SerialRequest<Optional<View>> edit(byte[] key, List<Edit> edits) {
    if (edits.isEmpty()) {
      return new Command<>("get", key, Elements.TEXT)
          .executeStamped((stamp, reply) -> view(reply.optional(Resp::bytes).orElse(null), stamp.counter()));
    }
    String tag = Integer.toUnsignedString(KeyHash.of(key, 0));
    String change = edits.stream().map(edit -> edit.verb().ordinal() + ticketOf(edit, edits.size() == 1, tag))
        .collect(Collectors.joining("\n", CHANGE_HEAD, ""));
    return SerialRequest.changeLine(key, Arguments.bytes(change), (value, stamp) -> view(value, stamp.counter()));
  }

  static MemDbException noLock(byte[] name) {
    return new MemDbException(ErrorCode.WRONG_TYPE,
        "The key \"" + Arguments.text(name) + "\" holds something else than a lock; choose another name.");
  }

  /** The error of a delete that has left a lock alone. */
  static MemDbException keyHoldsLock() {
    return new MemDbException(ErrorCode.WRONG_TYPE, "The key holds a lock, which only its holder, its lease or"
        + " memdb lock --break ends; give locks and data different names.");
  }

  /** The requests that tell a node that these holders still wait. */
  static List<Request<Void>> reports(List<String> holders) {
    List<Request<Void>> requests = new ArrayList<>();
    for (int at = 0; at < holders.size(); at += REPORTED_MAX) {
      String some = String.join("", holders.subList(at, Math.min(holders.size(), at + REPORTED_MAX)));
      requests.add(new Request<>(Wire.LOCK_WAITERS, Request.Kind.OWN, Arguments.bytes(some), null, frame -> null));
    }
    return requests;
  }

  /**
   * Nodes know a line by the order of the first two fields. A ticket that leaves alone is sent whole, so that a node
   * need only compare it with the key's value. A value is digits.
   */
  private static String ticketOf(Edit edit, boolean isAlone, String tag) {
    LockTicket ticket = edit.ticket();
    if (edit.verb() == Verb.EVICT || (edit.verb() == Verb.LEAVE && !isAlone)) {
      return "{\"holder\":\"" + ticket.holder() + "\",\"nonce\":\"" + ticket.nonce() + "\"}";
    }
    return "{\"at\":" + ticket.atMs() + ",\"nonce\":\"" + ticket.nonce() + "\",\"leaseMs\":" + ticket.leaseMs()
        + ",\"holder\":\"" + ticket.holder() + "\",\"tag\":" + tag
        + (ticket.value() == null ? "" : ",\"value\":\"" + ticket.value() + "\"")
        + (edit.verb() == Verb.INSERT ? ",\"waitedMs\":" + edit.waitedMs() : "")
        + (edit.behind() == null ? "" : ",\"behind\":\"" + edit.behind() + "\"") + "}";
  }

  private static Optional<View> view(byte[] value, long counter) {
    if (value == null) return Optional.of(new View(null, Set.of(), counter));
    try {
      Object line = Json.parse(Arguments.text(value));
      LockTicket first = ticket(line);
      Set<String> holders = new HashSet<>(Set.of(first.holder()));
      if (((Map<?, ?>) line).get("waiters") instanceof List<?> waiters) {
        for (Object waiter : waiters) holders.add(ticket(waiter).holder());
      }
      return Optional.of(new View(first, holders, counter));
    } catch (IllegalArgumentException noLock) {
      return Optional.empty();
    }
  }

  private static LockTicket ticket(Object json) {
    if (json instanceof Map<?, ?> fields && fields.get("holder") instanceof String holder
        && fields.get("nonce") instanceof String nonce && fields.get("leaseMs") instanceof Double leaseMs) {
      long atMs = fields.get("at") instanceof Double at ? at.longValue() : 0;
      String value = fields.get("value") instanceof String text ? text : null;
      return new LockTicket(holder, nonce, leaseMs.longValue(), atMs, value);
    }
    throw new IllegalArgumentException("no ticket");
  }
}
