package memdb.client;

import java.util.function.BiConsumer;

/** Asks a node for the topology, one request at a time. */
final class TopologyRequest {
  private static final int TIMEOUT_MS = 1000;
  /** Pause between requests, since a node may still answer with the old topology, or have none before bootstrap. */
  private static final int PAUSE_MS = 100;

  /** Why the last request failed; null once one succeeded. */
  MemDbException lastError;
  private final Engine engine;
  private final BiConsumer<Placement, Link> onTopology;
  private final Loop.Timer pause;
  /** The connection that is asked, until the pause after its answer is over. */
  private Link asked;
  /** The connection to ask after that. */
  private Link wanted;
  private boolean isStopped;

  TopologyRequest(Engine engine, BiConsumer<Placement, Link> onTopology) {
    this.engine = engine;
    this.onTopology = onTopology;
    pause = engine.loop.timer(this::goOn);
  }

  /** Sends the request at once, or after the one in flight and a short pause. */
  void send(Link link) {
    if (isStopped || !link.isReady()) return;
    if (asked != null) {
      wanted = link;
      return;
    }
    asked = link;
    Receiver<Placement> receiver =
        Receiver.soon(engine.loop, placement -> end(placement, null), error -> end(null, error));
    engine.dispatcher.ask(link, Placement.REQUEST, TIMEOUT_MS, receiver);
  }

  /** Ignores the last answer, too: a newer topology would have its new nodes dialed, and nothing would close those. */
  void stop() {
    isStopped = true;
    pause.stop();
  }

  private void end(Placement placement, MemDbException error) {
    lastError = error;
    if (isStopped) return;
    pause.after(PAUSE_MS);
    if (error == null) onTopology.accept(placement, asked);
  }

  private void goOn() {
    // Nothing can be routed without a topology. Closing this link makes the seed search continue.
    if (lastError != null && engine.dispatcher.routes == null) asked.destroy(lastError);
    Link next = wanted;
    asked = null;
    wanted = null;
    if (next != null) send(next);
  }
}
