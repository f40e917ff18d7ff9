package memdb.client;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Encodes the requests of locks, and decodes their replies (protocol/PROTOCOL.md#locks). */
final class LockRequests {
  /** The script of protocol/src/lock-line.ts, for clusters of format 8. A test keeps the two equal. */
  static final String SCRIPT = """
    local text, line = redis.call('get', KEYS[1]), {}
    if text then
      local isJson, first = pcall(cjson.decode, text)
      if not (isJson and type(first) == 'table' and first.holder and first.nonce and first.leaseMs) then return text end
      line, first.waiters = first.waiters or {}, nil
      table.insert(line, 1, first)
    end
    local places, count, isChanged = {}, #line, false
    for at, ticket in ipairs(line) do places[ticket.holder] = at end
    for _, edit in ipairs(cjson.decode(ARGV[1])) do
      local verb, ticket = edit.verb, edit.ticket
      local at = places[ticket.holder]
      if not at then
        if verb == 'join' or (verb == 'take' and count == 0) then
          line[#line + 1], places[ticket.holder], count, isChanged = ticket, #line + 1, count + 1, true
        end
      elseif verb == 'renew' then line[at], isChanged = ticket, true
      elseif verb == 'leave' or (verb == 'evict' and line[at].nonce == ticket.nonce) then
        line[at], places[ticket.holder], count, isChanged = false, nil, count - 1, true
      end
    end
    if not isChanged then return text end
    local first, waiters = nil, {}
    for _, ticket in ipairs(line) do
      if ticket and first then waiters[#waiters + 1] = ticket elseif ticket then first = ticket end
    end
    if not first then redis.call('del', KEYS[1]) return false end
    if #waiters > 0 then first.waiters = waiters end
    text = cjson.encode(first)
    redis.call('set', KEYS[1], text)
    return text""";
  private static final int REPORTED_MAX = 1024;
  /** The first cluster format in which a change edits a line. */
  private static final int FORMAT_OF_CHANGES = 9;
  /** The fixed fields of that change: no condition, the effect "line", no expiry, and the value after it. */
  private static final String CHANGE_HEAD = "\0\5\1\2";

  /** In a change, each is its ordinal. */
  enum Verb { JOIN, TAKE, RENEW, LEAVE, EVICT }

  record Edit(Verb verb, LockTicket ticket) {}

  /** One version of a lock's key. {@code first} is null if the line is empty. {@code counter} is its stamp's. */
  record View(LockTicket first, Set<String> holders, long counter) {}

  private LockRequests() {}

  /** Applies the edits, if any, and returns the line after them; nothing if the key holds another value. */
  static SerialRequest<Optional<View>> edit(byte[] key, List<Edit> edits, int format) {
    String tag = Integer.toUnsignedString(KeyHash.of(key, 0));
    if (format >= FORMAT_OF_CHANGES && !edits.isEmpty()) {
      String change = edits.stream().map(edit -> edit.verb().ordinal() + ticketOf(edit, edits.size() == 1, tag))
          .collect(Collectors.joining("\n", CHANGE_HEAD, ""));
      return SerialRequest.changeLine(key, Arguments.bytes(change), (value, stamp) -> view(value, stamp.counter()));
    }
    String json = edits.stream().map(edit -> json(edit, tag)).collect(Collectors.joining(",", "[", "]"));
    Command<String> command = edits.isEmpty()
        ? new Command<>("get", key, Elements.TEXT)
        : new Command<>(List.of("eval", SCRIPT, "1"), key, Elements.TEXT).word(json);
    return command.executeStamped((stamp, reply) -> view(reply.optional(Resp::bytes).orElse(null), stamp.counter()));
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
        + (ticket.value() == null ? "" : ",\"value\":\"" + ticket.value() + "\"") + "}";
  }

  /** The first bytes of the line that the script writes depend on the order of these fields. */
  private static String json(Edit edit, String tag) {
    LockTicket ticket = edit.ticket();
    return "{\"verb\":\"" + edit.verb().name().toLowerCase(Locale.ROOT) + "\",\"ticket\":{\"holder\":\""
        + ticket.holder() + "\",\"nonce\":\"" + ticket.nonce() + "\",\"leaseMs\":" + ticket.leaseMs()
        + (ticket.value() == null ? "" : ",\"value\":\"" + ticket.value() + "\"")
        + ",\"tag\":" + tag + ",\"at\":" + ticket.atMs() + "}}";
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
