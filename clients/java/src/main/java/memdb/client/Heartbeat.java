package memdb.client;

import java.util.List;

/**
 * Closes connections whose other end has vanished, as when a machine loses power or a cable is cut. A silent node is
 * sent a ping, and must answer it, or at least keep receiving bytes.
 */
final class Heartbeat {
  private static final int BEAT_MS = 1000;
  private static final int SILENT_BEATS_MAX = 5;
  /** After a pause, an idle connection that says nothing for this long is replaced. A NAT may have forgotten it. */
  private static final int TEST_MS = 500;
  static final Request<Void> PING = new Request<>(Wire.PING, Request.Kind.OWN, new byte[0], null, frame -> null);

  /** A connection's activity as of the last beat. */
  static final class Pulse {
    private long chunks = -1;
    private long pushedBytes;
    private int silentBeats;
  }

  private final Engine engine;
  private final Loop.Timer timer;

  Heartbeat(Engine engine) {
    this.engine = engine;
    timer = engine.loop.timer(this::beat);
  }

  void start() {
    timer.after(BEAT_MS);
  }

  void stop() {
    timer.stop();
  }

  /**
   * After a long pause, holds back the requests of each connection until it has answered a ping. A write that is sent
   * on a dead one has an unknown outcome.
   */
  void testLinksAfterPause() {
    if (!engine.loop.takeLongPause()) return;
    for (Link link : List.copyOf(engine.links)) {
      if (link.takesPing() && !link.isInDoubt) test(link);
    }
  }

  private void test(Link link) {
    long chunks = link.chunks;
    link.isInDoubt = true;
    engine.dispatcher.ask(link, PING, TEST_MS, Receiver.soon(engine.loop, pong -> trust(link), error -> {
      boolean isDead = error.code() == ErrorCode.TIMEOUT && link.chunks == chunks && !link.hasOpenWrite();
      if (isDead) link.destroy(Failures.connectionLost(link.address, "it said nothing after a pause", null));
      else trust(link);
    }));
  }

  private void trust(Link link) {
    link.isInDoubt = false;
    engine.dispatcher.operations.pump(link);
  }

  private void beat() {
    start();
    testLinksAfterPause();
    engine.connections.zones.onHeartbeat();
    for (Link link : List.copyOf(engine.links)) {
      if (link.peer != null) examine(link, link.pulse);
    }
  }

  private void examine(Link link, Pulse pulse) {
    if (link.isUnavailable) engine.dispatcher.silence.reconsider(link);
    long pushedBytes = link.pushedBytes();
    // A node that receives a long value over a slow link cannot answer what was sent after it yet.
    boolean isTaking = pulse.pushedBytes != 0 && pushedBytes > pulse.pushedBytes;
    pulse.pushedBytes = pushedBytes;
    if (link.chunks != pulse.chunks || isTaking) {
      pulse.chunks = link.chunks;
      pulse.silentBeats = 0;
    } else if (++pulse.silentBeats > SILENT_BEATS_MAX) {
      String why = "it said nothing for " + pulse.silentBeats * BEAT_MS + " ms";
      link.destroy(Failures.connectionLost(link.address, why, null));
    } else if (pulse.silentBeats == 1 && link.takesPing()) {
      // Any bytes that arrive count as a sign of life, so the reply itself is ignored.
      engine.dispatcher.ask(link, PING, SILENT_BEATS_MAX * BEAT_MS,
          Receiver.soon(engine.loop, pong -> {}, error -> {}));
    }
  }
}
