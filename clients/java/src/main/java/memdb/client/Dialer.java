package memdb.client;

/** Keeps one connection to one node of the topology: it dials, and dials again after a pause that is partly random. */
final class Dialer implements Link.Owner {
  private static final int REDIAL_FIRST_MS = 20;
  private static final int REDIAL_MAX_MS = 2000;
  /** After a connection that lasted this long, the pauses between dials start again from the shortest. */
  private static final int GOOD_AFTER_MS = 1000;

  final int number;
  /** Where the node listens, by the newest topology. */
  Address address;
  /** The node's zone, by the newest topology. */
  String zone;
  /** The connection while it takes requests. */
  Link up;
  /** Consecutive dials that failed. */
  int failures;
  /** Whether the last dial failed. A connection that was lost does not show that its node is gone. */
  boolean isRefused;
  /** The node's error if it has refused the access key at the last dial. */
  MemDbException refusalOfKey;
  private final Engine engine;
  private final Loop.Timer timer;
  /** The connection from its dial to its end; {@code hasServed} says whether it has taken requests. */
  private Link link;
  private boolean hasServed;
  private boolean wasEverUp;
  private boolean isStopped;

  Dialer(Engine engine, int number, Address address) {
    this.engine = engine;
    this.number = number;
    this.address = address;
    timer = engine.loop.timer(this::dial);
  }

  /** Takes over a connection that is ready. */
  void adopt(Link ready) {
    timer.stop();
    Link former = link;
    link = ready;
    ready.owner = this;
    if (former != null) former.drain();
    serve();
  }

  /** Dials at once, unless a connection is there or on its way. */
  void dial() {
    if (isStopped || link != null) return;
    timer.stop();
    link = new Link(engine, address, this);
  }

  /** Stops dialing. The connection closes once its pending replies have come. */
  void stop() {
    isStopped = true;
    timer.stop();
    if (link != null) link.drain();
  }

  @Override
  public void onReady(Link ready) {
    int answered = ready.peer.number();
    if (answered == 0 || answered == number) {
      serve();
      return;
    }
    // Another node listens at this address now. The newest topology has the new address of the expected one.
    engine.connections.refresh(ready);
    ready.drain();
  }

  @Override
  public void onDraining(Link draining) {
    if (up == draining) up = null;
  }

  @Override
  public void onClosed(Link closed, MemDbException error) {
    if (link != closed) return;
    boolean wasUp = hasServed;
    link = null;
    hasServed = false;
    isRefused = !wasUp;
    refusalOfKey = error.code() == ErrorCode.AUTHENTICATION_FAILED ? error : null;
    failures = wasUp && engine.loop.nowMs() - closed.readyAtMs >= GOOD_AFTER_MS ? 0 : failures + 1;
    if (!isStopped) timer.after(Retry.backoffMs(failures, REDIAL_FIRST_MS, REDIAL_MAX_MS));
    engine.connections.onDown(this, Failures.ofDial(closed.address, error), wasUp);
  }

  private void serve() {
    if (wasEverUp) {
      engine.counts.reconnects++;
      engine.dispatcher.silence.onReturned(link);
    }
    wasEverUp = true;
    hasServed = true;
    isRefused = false;
    refusalOfKey = null;
    up = link;
    engine.connections.onUp(this);
  }
}
