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
 * The client's side of a watch, without any I/O: builds the next request, and turns replies into events. Nodes keep no
 * state between requests, so each may go to any node, and may be repeated (docs/design/watch.md).
 */
final class WatchState {
  /** Special tokens: "start" begins with a gap and lists all keys, and "now" skips both. */
  static final String FROM_START = "start";
  static final String FROM_NOW = "now";
  /** The token of a space may contain a key. */
  private static final Pattern TOKEN = Pattern.compile("[\\w-]{1,100000}");
  /** An idle watch polls this often, so its token stays far younger than the minute for which nodes keep deletions. */
  private static final int WAIT_MS = 10_000;
  /** Stamps of at least this many keys are kept, since every replica logs a change and two replies may have it. */
  private static final int TOLD_KEYS = 4096;
  /** Memory for tracked expiry times, in bytes. Each takes 64 plus its key. */
  private static final int DEADLINES_BYTES_MAX = 4 * 1024 * 1024;
  private static final int DEADLINE_BYTES = 64;
  /** Shortest interval between two scans for expired keys. */
  private static final int DUE_EVERY_MS = 200;
  /** Limits on the due keys of one request, which keep it below the 64 KiB that every node accepts. */
  private static final int DUE_MAX = 1024;
  private static final int DUE_BYTES = 16 * 1024;

  private record Told(Stamp stamp, boolean hasValue, boolean isString) {
    /** At equal stamps a deletion is newer, since it is the eviction or expiry of that value. */
    boolean isNewerThan(Told other) {
      int order = stamp.compareTo(other.stamp);
      return order > 0 || order == 0 && other.hasValue && !hasValue;
    }
  }

  private final boolean isCounters;
  private final byte[] prefix;
  private final boolean reportsCollections;
  private byte[] token = {};
  private boolean isFromNow;
  private boolean isListing;
  /** The last reported version of recent keys, in two generations. Keys are their bytes as Latin-1. */
  private Map<String, Told> told = new HashMap<>();
  private Map<String, Told> toldBefore = new HashMap<>();
  /** The nodes take seconds to find an expired value, so the watch requests each key again when it is due. */
  private final Map<String, Long> deadlines = new LinkedHashMap<>();
  private int deadlinesBytes;
  private long nextDueMs = Long.MAX_VALUE;
  private List<byte[]> due = List.of();
  /** The time on the clock of the last node that answered. */
  private long nowMs;

  /** {@code from} is a token, "start" or "now". Null and blank text stand for "start". */
  WatchState(boolean isCounters, byte[] prefix, String from, boolean reportsCollections) {
    this.isCounters = isCounters;
    this.prefix = prefix;
    this.reportsCollections = reportsCollections;
    String given = from == null || from.isBlank() ? FROM_START : from.strip();
    isFromNow = given.equals(FROM_NOW);
    if (!isFromNow && !given.equals(FROM_START)) token = bytesOf(given);
  }

  /** Throws MemDbException for what is no token. */
  static byte[] bytesOf(String given) {
    // No valid base64 has a length of 4n + 1.
    if (!TOKEN.matcher(given).matches() || given.length() % 4 == 1) {
      throw Failures.badArgument("from is the token of an event, \"start\" or \"now\"; this one is none of them.");
    }
    return Base64.getUrlDecoder().decode(given);
  }

  static String textOf(byte[] token) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(token);
  }

  /**
   * The token to resume from, once all events from {@link #take} are handled. Between a gap and synced it is "start",
   * since a resumed program would not know which keys were listed before.
   */
  String token() {
    if (isFromNow) return FROM_NOW;
    return isListing || token.length == 0 ? FROM_START : textOf(token);
  }

  /** Makes a watch from "now" that has had no reply begin with a gap, since that moment has passed. */
  void beginWithGap() {
    isFromNow = false;
  }

  WatchMessages.Ask ask(double waitMsMax) {
    long waitMs = (long) Math.max(0, Math.min(waitMsMax, Math.min(WAIT_MS, nextDueMs - nowMs)));
    return new WatchMessages.Ask(isCounters, isFromNow, prefix, token, due, waitMs);
  }

  /** The events of a reply that were not reported before, in order. */
  List<WatchEvent> take(WatchMessages.Reply reply) {
    boolean isSynced = (isListing || isFromNow || reply.isGap()) && !reply.isListing();
    String before = reply.isGap() ? FROM_START : token();
    List<WatchEvent> events = new ArrayList<>();
    if (reply.isGap()) {
      forget();
      events.add(new WatchEvent(WatchEvent.Kind.GAP, null, null, null, before));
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
      String collection = entry.collection();
      String name = new String(entry.key(), ISO_8859_1);
      boolean isPut = collection != null || entry.version().content != null;
      Told last = told.getOrDefault(name, toldBefore.get(name));
      Version version = newsOf(name, entry.version(), isPut, last);
      if (version == null) continue;
      WatchEvent.Kind kind = isPut ? WatchEvent.Kind.PUT : WatchEvent.Kind.DELETE;
      if (collection != null && !reportsCollections) kind = WatchEvent.Kind.COLLECTION;
      // The string was deleted before the collection was made. A program that ignores collections must learn that.
      if (kind == WatchEvent.Kind.COLLECTION && last != null && last.isString()) {
        events.add(new WatchEvent(WatchEvent.Kind.DELETE, entry.key(), new Version(null, last.stamp(), 0), null, before));
      }
      events.add(new WatchEvent(kind, entry.key(), version, collection, before));
    }
    if (isSynced) events.add(new WatchEvent(WatchEvent.Kind.SYNCED, null, null, null, before));
    // Only the last event gets the new token, which covers the whole reply.
    if (!events.isEmpty()) events.add(events.remove(events.size() - 1).withToken(token()));
    findDue();
    return events;
  }

  /** Null for a version that was reported before. */
  private Version newsOf(String name, Version version, boolean isPut, Told last) {
    long deadlineMs = noteDeadline(name, isPut ? version.expiresAtMs : 0);
    // Counters have no stamps.
    if (isCounters) return version;
    Told next = new Told(version.stamp(), isPut, version.content != null);
    if (last != null && !next.isNewerThan(last)) return null;
    told.put(name, next);
    return next.hasValue() ? version : new Version(null, version.stamp(), deadlineMs <= nowMs ? deadlineMs : 0);
  }

  /** Records a key's expiry and returns its previous one; 0 for none. */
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
      // The remaining keys go in the next request.
      if (due.size() == DUE_MAX || bytes > DUE_BYTES) return;
      due.add(deadline.getKey().getBytes(ISO_8859_1));
      bytes += deadline.getKey().length();
    }
    nextDueMs = Math.max(soonestMs, nowMs + DUE_EVERY_MS);
  }

  /** Forgets what was reported, since all existing keys follow a gap. */
  private void forget() {
    told.clear();
    toldBefore.clear();
    deadlines.clear();
    deadlinesBytes = 0;
  }
}
