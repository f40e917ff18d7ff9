package memdb.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The rules at the end of protocol/PROTOCOL.md#watch. */
class WatchStateTest {
  private final WatchState state = new WatchState(false, new byte[0], null, false);

  @Test
  void aTokenCountsOnlyBehindItsWholeReplyAndNotDuringAListing() {
    assertEquals(List.of("GAP start", "PUT a start"), take(true, true, 1, 0, put("a", 1, 0)));
    assertEquals(List.of("PUT b start", "SYNCED Ag"), take(false, false, 2, 0, put("b", 1, 0)));
    assertEquals(List.of("PUT a Ag", "PUT b Aw"), take(false, false, 3, 0, put("a", 2, 0), put("b", 2, 0)));
    assertEquals(List.of("GAP start", "PUT a start", "SYNCED BA"), take(true, false, 4, 0, put("a", 2, 0)));
  }

  @Test
  void onlyNewerVersionsAreToldAndAtEqualStampsADeletionIsNewer() {
    take(true, false, 1, 0, put("a", 5, 0));
    assertEquals(List.of(), take(false, false, 1, 0, put("a", 5, 0), put("a", 4, 0), deletion("a", 4)));
    assertEquals(List.of("DELETE a AQ"), take(false, false, 1, 0, deletion("a", 5), deletion("a", 5), put("a", 5, 0)));
  }

  @Test
  void aKeyIsAskedForOnceItsDeadlineHasComeAndItsDeleteHasTheDeadline() {
    take(true, false, 1, 1000, put("a", 1, 4000), put("b", 1, 9000));
    assertEquals(3000, state.ask(10_000).waitMs());
    assertEquals(List.of(), state.ask(10_000).due());
    take(false, false, 1, 4000);
    assertEquals(List.of("a"), state.ask(10_000).due().stream().map(Arguments::text).toList());
    List<WatchEvent> events = state.take(reply(false, false, 1, 4001, deletion("a", 1), deletion("b", 2)));
    assertEquals(Optional.of(Instant.ofEpochMilli(4000)), events.get(0).version().expiresAt());
    assertEquals(Optional.empty(), events.get(1).version().expiresAt());
    assertThrows(IllegalStateException.class, events.get(0)::value);
  }

  @Test
  void oneRequestNamesNoMoreKeysThanANodeTakes() {
    take(true, false, 1, 0,
        IntStream.range(0, 1500).mapToObj(at -> put("k" + at, 1, 10)).toArray(WatchMessages.Entry[]::new));
    take(false, false, 1, 200);
    assertEquals(1024, state.ask(10_000).due().size());
    assertEquals(0, state.ask(10_000).waitMs());
  }

  @Test
  void countersAreToldEachTimeSinceTheyHaveNoStamps() {
    WatchState counters = new WatchState(true, new byte[0], "AQ", false);
    assertEquals(2, counters.take(reply(false, false, 1, 0, put("a", 0, 0), put("a", 0, 0))).size());
  }

  @Test
  void aCounterIsAskedForWhenSomeOfItsAddsExpire() {
    WatchState counters = new WatchState(true, new byte[0], "AQ", false);
    counters.take(reply(false, false, 1, 1000, put("a", 0, 4000)));
    counters.take(reply(false, false, 1, 4000));
    assertEquals(List.of("a"), counters.ask(10_000).due().stream().map(Arguments::text).toList());
  }

  @Test
  void aCollectionIsAPutWithItsTypeIfTheWatchAsksForCollectionsAndNeverADelete() {
    Version version = new Version(null, new Stamp(7, 1), 4000);
    WatchMessages.Reply reply = reply(false, false, 1, 1000, new WatchMessages.Entry(new byte[] {'h'}, version, "hash"));
    WatchEvent put = new WatchState(false, new byte[0], "AQ", true).take(reply).get(0);
    assertEquals(List.of(WatchEvent.Kind.PUT, Optional.of("hash")), List.of(put.kind(), put.collection()));
    assertEquals(Optional.of(Instant.ofEpochMilli(4000)), put.version().expiresAt());
    assertThrows(IllegalStateException.class, put::value);
    WatchEvent notice = state.take(reply).get(0);
    assertEquals(List.of(WatchEvent.Kind.COLLECTION, Optional.of("hash")), List.of(notice.kind(), notice.collection()));
    WatchState copy = new WatchState(false, new byte[0], "AQ", false);
    Version text = new Version(new byte[] {'v'}, new Stamp(5, 1), 0);
    copy.take(reply(false, false, 1, 1000, new WatchMessages.Entry(new byte[] {'h'}, text, null)));
    List<WatchEvent.Kind> kinds = copy.take(reply).stream().map(WatchEvent::kind).toList();
    assertEquals(List.of(WatchEvent.Kind.DELETE, WatchEvent.Kind.COLLECTION), kinds);
  }

  private List<String> take(boolean isGap, boolean isListing, int token, long nowMs, WatchMessages.Entry... entries) {
    return state.take(reply(isGap, isListing, token, nowMs, entries)).stream()
        .map(event -> event.toString().replaceFirst(" (\"v\"|absent) at .*", "") + " " + event.token())
        .toList();
  }

  private static WatchMessages.Reply reply(
      boolean isGap, boolean isListing, int token, long nowMs, WatchMessages.Entry... entries) {
    return new WatchMessages.Reply(isGap, isListing, nowMs, new byte[] {(byte) token}, List.of(entries));
  }

  private static WatchMessages.Entry put(String key, long counter, long expiresAtMs) {
    return new WatchMessages.Entry(Arguments.bytes(key),
        new Version(new byte[] {'v'}, new Stamp(counter, 1), expiresAtMs), null);
  }

  private static WatchMessages.Entry deletion(String key, long counter) {
    return new WatchMessages.Entry(Arguments.bytes(key), new Version(null, new Stamp(counter, 1), 0), null);
  }
}
