package memdb.client;

import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Reads the changes under one prefix of a space, and waits for further ones (docs/design/watch.md#spaces). The pages of
 * one pass come from a pinned state, so it ends beside busy writers. Its methods block, and throw MemDbException.
 *
 * <p>Invariant: <b>each read begins after the event that has caused it</b>, so a change that it misses causes another.
 */
final class ChangeFeed {
  /** {@code isEmpty}: no key has the prefix. {@code isAnew}: the token was empty, or did not fit the space's history. */
  record Page(ChangesBatch batch, boolean isEmpty, boolean isAnew) {
    long expiresAtMs() {
      return batch.expiresAt().map(Instant::toEpochMilli).orElse(0L);
    }
  }

  private final Root root;
  private final byte[] prefix;
  private final boolean isLive;
  /** 0 if the program has named none. For a live feed it is the longest outage. */
  private final long timeoutMs;
  private final Moment moment;
  /** Of the space's stored key; null until it has its place. */
  private Watch watch;
  private boolean isStale = true;
  /** The counter of the space's stamp in the last read. */
  private long readCounter;

  ChangeFeed(Root root, byte[] prefix, boolean isLive, long timeoutMs) {
    this.root = root;
    this.prefix = prefix;
    this.isLive = isLive;
    this.timeoutMs = timeoutMs;
    moment = new Moment(root, false);
  }

  /** Returns once the space may differ from the last whole page. */
  void awaitNews() {
    byte[] name = root.name();
    while (watch == null || !isStale) {
      if (watch == null) {
        Option[] options = {Option.fromNow(), timeoutMs == 0
            ? Option.collections() : Option.timeout(Duration.ofMillis(timeoutMs))};
        watch = new Watch(root.engine, false, name, options).placed();
        isStale = true;
        return;
      }
      WatchEvent event = watch.next().orElseThrow(Failures::closed);
      // After a gap it begins anew, since the listing that follows one scans all keys of the cluster.
      if (event.kind() == WatchEvent.Kind.GAP) watch = null;
      else if (event.kind() != WatchEvent.Kind.SYNCED && Arrays.equals(event.keyBytes(), name)) {
        isStale = event.kind() == WatchEvent.Kind.DELETE || event.version().stamp().counter() > readCounter;
      }
    }
  }

  /** Has {@link #awaitNews} return at once, until the next whole page. */
  void markStale() {
    isStale = true;
  }

  /** With {@code wantsAll}, the token only tells whether the history is the same. A live feed waits through outages. */
  Page read(String token, boolean wantsValues, boolean wantsAll) {
    Deadline outage = new Deadline(root.engine, timeoutMs == 0 ? Long.MAX_VALUE : timeoutMs);
    for (int failures = 0; ; failures++) {
      try {
        return readOnce(token, wantsValues, wantsAll, Math.max(1, outage.leftMs()));
      } catch (MemDbException error) {
        double pauseMs = Retry.backoffMs(failures, Watch.PAUSE_FIRST_MS, Watch.PAUSE_MAX_MS);
        if (!isLive || !error.isRetryable() || pauseMs >= outage.leftMs()) throw error;
        Threads.pause(pauseMs);
      }
    }
  }

  Page readOnce(String token, boolean wantsValues, boolean wantsAll, long leftMs) {
    List<byte[]> command = Words.of(
        "memdb.changes", prefix, token, RangeMessages.ROWS_MAX, wantsValues ? 1 : 0, wantsAll ? List.of("all") : List.of());
    long requestMs = timeoutMs == 0 ? root.engine.settings.timeoutMs() : leftMs;
    Replies replies = moment.read(List.of(command), Moment.keepRest(0), requestMs);
    Page page = replies.read(0, this::pageOf);
    isStale = !page.batch().isWhole();
    readCounter = replies.stamp().counter();
    return page;
  }

  void release() {
    moment.release();
  }

  private Page pageOf(Resp reply) {
    String token = reply.array().text();
    boolean isWhole = reply.bool();
    boolean isEmpty = reply.bool();
    Optional<Instant> expiresAt = Optional.of(reply.integer()).filter(ms -> ms != 0).map(Instant::ofEpochMilli);
    List<ChangesBatch.Cleared> cleared =
        reply.pairs(pair -> new ChangesBatch.Cleared(prefix, pair.bytesOrNull(), pair.bytesOrNull()));
    List<ChangesBatch.Put> puts = reply.groups(5, put -> {
      byte[] key = put.bytes();
      long type = put.integer();
      if (type < 0 || type >= WatchMessages.COLLECTIONS.length) throw new MalformedException("a collection of type " + type);
      Version version = new Version(put.bytesOrNull(), new Stamp(put.integer(), 0), put.integer());
      return new ChangesBatch.Put(key, version, WatchMessages.COLLECTIONS[(int) type]);
    });
    return new Page(new ChangesBatch(cleared, puts, token, isWhole, expiresAt), isEmpty, reply.bool());
  }
}
