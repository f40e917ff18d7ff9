package memdb.client;

import java.util.List;

/**
 * Closes connections whose other end has vanished, as when a machine loses power or a cable is cut. A silent node is
 * sent a ping, and must answer it, or at least keep receiving bytes.
 */
final class Heartbeat {
  private static final int BEAT_MS = 1000;
  private static final int SILENT_BEATS_MAX = 5;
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

  private void beat() {
    start();
    engine.connections.zones.onHeartbeat();
    for (Link link : List.copyOf(engine.links)) {
      if (link.peer != null) examine(link, link.pulse);
    }
  }

  private void examine(Link link, Pulse pulse) {
    link.isUnavailable = false;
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
