package memdb.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * The client's side of a watch, without any I/O: what to ask next, and what a reply tells. Nodes keep nothing of a
 * watch between two requests, so each may go to any of them, and may be repeated (docs/design/watch.md).
 */
final class WatchState {
  /** The token of a watch that begins with a gap and lists what is there, and that of one which leaves both out. */
  static final String FROM_START = "start";
  static final String FROM_NOW = "now";
  /** The longest token of a cluster has 11,000 characters. */
  private static final Pattern TOKEN = Pattern.compile("[\\w-]{1,12000}");
  /** A quiet watch asks so often, which keeps its token far younger than the minute for which nodes keep deletions. */
  private static final int WAIT_MS = 10_000;
  /** The stamps of so many keys are remembered at least: all owners name one change, and may do so in two replies. */
  private static final int TOLD_KEYS = 4096;
  /** Deadlines that are remembered, in bytes: each takes 64 and its key. */
  private static final int DEADLINES_BYTES_MAX = 4 * 1024 * 1024;
  private static final int DEADLINE_BYTES = 64;
  /** Deadlines are looked through at most so often. */
  private static final int DUE_EVERY_MS = 200;
  /**
   * Keys that one request names as due, and their bytes once reached: it stays below the 64 KiB that every node takes.
   */
  private static final int DUE_MAX = 1024;
  private static final int DUE_BYTES = 16 * 1024;

  private record Told(Stamp stamp, boolean hasValue) {
    /** At equal stamps a deletion is the newer one: an eviction, or the end of the value. */
    boolean isNewerThan(Told other) {
      int order = stamp.compareTo(other.stamp);
      return order > 0 || order == 0 && other.hasValue && !hasValue;
    }
  }

  private final boolean isCounters;
  private final byte[] prefix;
  private byte[] token = {};
  private boolean isFromNow;
  private boolean isListing;
  /** The last version of keys that were told lately, and of those that were told before them. Keys are Latin-1. */
  private Map<String, Told> told = new HashMap<>();
  private Map<String, Told> toldBefore = new HashMap<>();
  /** An expiry writes no record, so the watch asks for keys again whose deadlines have come. */
  private final Map<String, Long> deadlines = new LinkedHashMap<>();
  private int deadlinesBytes;
  private long nextDueMs = Long.MAX_VALUE;
  private List<byte[]> due = List.of();
  /** By the clock of the last node that answered. */
  private long nowMs;

  /** {@code from} is a token, "start" or "now". Null and blank text stand for "start". */
  WatchState(boolean isCounters, byte[] prefix, String from) {
    this.isCounters = isCounters;
    this.prefix = prefix;
    String given = from == null || from.isBlank() ? FROM_START : from.strip();
    isFromNow = given.equals(FROM_NOW);
    if (isFromNow || given.equals(FROM_START)) return;
    // No bytes have a base64 of such a length.
    if (!TOKEN.matcher(given).matches() || given.length() % 4 == 1) {
      throw Failures.badArgument("from is the token of an event, \"start\" or \"now\"; this one is none of them.");
    }
    token = Base64.getUrlDecoder().decode(given);
  }

  /**
   * From where another watch goes on once all that {@link #take} gave is dealt with. Between a gap and synced it begins
   * again, since its program would not know which keys were named before.
   */
  String token() {
    if (isFromNow) return FROM_NOW;
    return isListing || token.length == 0 ? FROM_START : Base64.getUrlEncoder().withoutPadding().encodeToString(token);
  }

  WatchMessages.Ask ask(double waitMsMax) {
    long waitMs = (long) Math.max(0, Math.min(waitMsMax, Math.min(WAIT_MS, nextDueMs - nowMs)));
    return new WatchMessages.Ask(isCounters, isFromNow, prefix, token, due, waitMs);
  }

  /** What a reply tells that is new, in its order. */
  List<WatchEvent> take(WatchMessages.Reply reply) {
    boolean isSynced = (isListing || isFromNow || reply.isGap()) && !reply.isListing();
    String before = reply.isGap() ? FROM_START : token();
    List<WatchEvent> events = new ArrayList<>();
    if (reply.isGap()) {
      forget();
      events.add(new WatchEvent(WatchEvent.Kind.GAP, null, null, before));
    }
    token = reply.token();
    isFromNow = false;
    isListing = reply.isListing();
    nowMs = reply.nowMs();
    if (told.size() >= TOLD_KEYS) {
      toldBefore = told;
      told = new HashMap<>();
    }
    for (WatchMessages.Entry entry : reply.entries()) {
      // Counters have no stamps, and no deadlines.
      Version version = isCounters ? entry.version() : newsOf(new String(entry.key(), ISO_8859_1), entry.version());
      if (version == null) continue;
      WatchEvent.Kind kind = version.content == null ? WatchEvent.Kind.DELETE : WatchEvent.Kind.PUT;
      events.add(new WatchEvent(kind, entry.key(), version, before));
    }
    if (isSynced) events.add(new WatchEvent(WatchEvent.Kind.SYNCED, null, null, before));
    // The new token speaks of the whole reply.
    if (!events.isEmpty()) events.add(events.remove(events.size() - 1).withToken(token()));
    findDue();
    return events;
  }

  /** Null for a version that was told before. */
  private Version newsOf(String name, Version version) {
    long deadlineMs = noteDeadline(name, version.expiresAtMs);
    Told last = told.getOrDefault(name, toldBefore.get(name));
    Told next = new Told(version.stamp(), version.content != null);
    if (last != null && !next.isNewerThan(last)) return null;
    told.put(name, next);
    return next.hasValue() ? version : new Version(null, version.stamp(), deadlineMs <= nowMs ? deadlineMs : 0);
  }

  /** Returns the deadline that the key had; 0 for none. */
  private long noteDeadline(String name, long expiresAtMs) {
    Long before = deadlines.remove(name);
    int bytes = DEADLINE_BYTES + name.length();
    if (before != null) deadlinesBytes -= bytes;
    if (expiresAtMs != 0 && deadlinesBytes <= DEADLINES_BYTES_MAX && name.length() <= DUE_BYTES) {
      deadlines.put(name, expiresAtMs);
      deadlinesBytes += bytes;
      nextDueMs = Math.min(nextDueMs, Math.max(expiresAtMs, nowMs + DUE_EVERY_MS));
    }
    return before == null ? 0 : before;
  }

  private void findDue() {
    due = new ArrayList<>();
    if (nowMs < nextDueMs) return;
    long soonestMs = Long.MAX_VALUE;
    int bytes = 0;
    for (Map.Entry<String, Long> deadline : deadlines.entrySet()) {
      soonestMs = Math.min(soonestMs, deadline.getValue());
      if (deadline.getValue() > nowMs) continue;
      // The rest is asked for with the next request.
      if (due.size() == DUE_MAX || bytes > DUE_BYTES) return;
      due.add(deadline.getKey().getBytes(ISO_8859_1));
      bytes += deadline.getKey().length();
    }
    nextDueMs = Math.max(soonestMs, nowMs + DUE_EVERY_MS);
  }

  /** All that exists is told again. */
  private void forget() {
    told.clear();
    toldBefore.clear();
    deadlines.clear();
    deadlinesBytes = 0;
  }
}
