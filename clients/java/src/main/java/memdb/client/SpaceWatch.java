package memdb.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Turns the changes of a space into the events of a watch. It keeps the names, since a cleared range has none. */
final class SpaceWatch implements Fetcher.Source<PagedCursor.Page<WatchEvent>> {
  /** Events with so many bytes are delivered before they are whole. */
  private static final int BYTES_MAX = 16 * 1024 * 1024;
  private static final int EVENT_BYTES = 96;
  /** The first byte of a token. Unless it is LOST, the space's expiry and a token of its changes follow. */
  private static final byte LOST = 1;
  private static final byte CHANGES = 2;
  private static final int TOKEN_FIXED_BYTES = 7;

  private record Known(Stamp stamp, boolean isString) {}

  private final ChangeFeed feed;
  private final boolean reportsCollections;
  /** The keys that were reported as present, with one character for each byte. */
  private final NavigableMap<String, Known> names = new TreeMap<>();
  /** False after a resumption: the watcher has further keys. */
  private boolean hasAllNames;
  /** Of the changes that are among the names; empty if the next pass must read everything. */
  private String since = "";
  /** The space's expiry in the reported puts. */
  private long expiryMs;
  /** Whether this pass repeats the unchanged puts, for a new expiry of the space. */
  private boolean repeats;
  private boolean isListing;
  /** Of the last whole pass. */
  private String token;
  private List<WatchEvent> events = new ArrayList<>();
  private long bytes;
  private boolean isWhole;

  /** From "now", it waits until it knows the names. */
  SpaceWatch(ChangeFeed feed, Choices choices) {
    this.feed = feed;
    reportsCollections = choices.collections;
    token = choices.from == null || choices.from.isBlank() ? WatchState.FROM_START : choices.from.strip();
    if (token.equals(WatchState.FROM_NOW)) listNames(choices.timeoutMsOr(0));
    else if (token.equals(WatchState.FROM_START)) beginGap();
    else resume(WatchState.bytesOf(token));
  }

  @Override
  public PagedCursor.Page<WatchEvent> next() {
    for (boolean wantsAll = false; !(isWhole && !events.isEmpty()) && (bytes < BYTES_MAX || events.size() < 2); ) {
      feed.awaitNews();
      boolean isFirst = since.isEmpty() || wantsAll;
      ChangeFeed.Page page = feed.read(since, true, wantsAll);
      boolean hasNewExpiry = page.expiresAtMs() != expiryMs;
      boolean isBlind = !hasAllNames && (!page.batch().cleared().isEmpty() || hasNewExpiry);
      wantsAll = false;
      if (isBlind || (page.isAnew() && !since.isEmpty())) {
        beginGap();
      } else if (hasNewExpiry && !isFirst && !page.isEmpty()) {
        wantsAll = true;
        feed.markStale();
      } else {
        repeats |= hasNewExpiry;
        take(page);
      }
    }
    // The last event of a pass gets the new token, so one is held back until then.
    List<WatchEvent> ready = events;
    WatchEvent last = ready.remove(ready.size() - 1);
    events = new ArrayList<>(isWhole ? List.of() : List.of(last));
    if (isWhole) ready.add(last.asWhole(token));
    bytes = 0;
    return new PagedCursor.Page<>(ready, false);
  }

  @Override
  public void close() {
    feed.release();
  }

  private void resume(byte[] given) {
    if (given.length == 1 && given[0] == LOST) {
      beginGap();
    } else if (given.length > TOKEN_FIXED_BYTES && given[0] == CHANGES) {
      BodyReader body = new BodyReader(given, 1, given.length);
      expiryMs = body.u32() | (long) body.u16() << 32;
      since = WatchState.textOf(body.bytes(body.remaining()));
    } else {
      throw Failures.badArgument("from is no token of a watch on a space.");
    }
  }

  private void listNames(long timeoutMs) {
    try {
      while (!isWhole) {
        feed.awaitNews();
        ChangeFeed.Page page = feed.readOnce(since, false, false, timeoutMs);
        if (page.isAnew()) names.clear();
        take(page);
        events.clear();
      }
      hasAllNames = true;
      events.add(new WatchEvent(WatchEvent.Kind.SYNCED, null, null, null, token));
    } catch (MemDbException unplaced) {
      // The first call of next meets the same failure if it lasts.
      beginGap();
    }
  }

  private void take(ChangeFeed.Page page) {
    ChangesBatch batch = page.batch();
    Set<String> written = batch.puts().stream().map(put -> Words.id(put.keyBytes())).collect(Collectors.toSet());
    for (ChangesBatch.Cleared range : batch.cleared()) {
      NavigableMap<String, Known> above = range.afterBytes().map(key -> names.tailMap(Words.id(key), false)).orElse(names);
      NavigableMap<String, Known> between = range.beforeBytes().map(key -> above.headMap(Words.id(key), false)).orElse(above);
      for (String name : List.copyOf(between.keySet())) {
        if (!written.contains(name)) reportDelete(name.getBytes(ISO_8859_1), names.remove(name));
      }
    }
    expiryMs = page.expiresAtMs();
    batch.puts().forEach(this::reportPut);
    since = batch.token();
    isWhole = batch.isWhole();
    if (!isWhole) return;
    byte[] changes = WatchState.bytesOf(since);
    BodyWriter head = new BodyWriter(TOKEN_FIXED_BYTES + changes.length).u8(CHANGES).u32(expiryMs).u16((int) (expiryMs >>> 32));
    if (isListing) report(WatchEvent.Kind.SYNCED, null, null, null);
    token = WatchState.textOf(head.bytes(changes).finish());
    repeats = false;
    isListing = false;
  }

  private void reportPut(ChangesBatch.Put put) {
    Version own = put.version();
    String collection = put.collection().orElse(null);
    Known before = names.put(Words.id(put.keyBytes()), new Known(own.stamp(), collection == null));
    if (!repeats && before != null && before.stamp().equals(own.stamp())) return;
    boolean isHidden = collection != null && !reportsCollections;
    // The string was deleted before the collection was made. A program that ignores collections must learn that.
    if (isHidden && before != null && before.isString()) reportDelete(put.keyBytes(), before);
    long expiresAtMs = expiryMs == 0 || (own.expiresAtMs != 0 && own.expiresAtMs < expiryMs) ? own.expiresAtMs : expiryMs;
    Version version = new Version(own.content, own.stamp(), expiresAtMs);
    report(isHidden ? WatchEvent.Kind.COLLECTION : WatchEvent.Kind.PUT, put.keyBytes(), version, collection);
  }

  /** A deletion has the stamp of the value that it ends. */
  private void reportDelete(byte[] key, Known before) {
    report(WatchEvent.Kind.DELETE, key, new Version(null, before.stamp(), 0), null);
  }

  private void report(WatchEvent.Kind kind, byte[] key, Version version, String collection) {
    events.add(new WatchEvent(kind, key, version, collection, token));
    bytes += EVENT_BYTES + (key == null ? 0 : key.length + (version.content == null ? 0 : version.content.length));
  }

  private void beginGap() {
    feed.release();
    feed.markStale();
    names.clear();
    events.clear();
    since = "";
    token = WatchState.FROM_START;
    hasAllNames = true;
    isListing = true;
    isWhole = false;
    report(WatchEvent.Kind.GAP, null, null, null);
  }
}
