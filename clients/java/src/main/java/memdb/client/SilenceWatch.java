package memdb.client;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Finds the nodes that a client should leave (docs/design/client.md#silent-nodes): those that say nothing although they
 * owe an answer and a probe, and those that refuse the probe. A node that is merely slow answers something, so overload
 * causes no repeats.
 */
final class SilenceWatch {
  /** A ping that a node refuses while it cannot serve. */
  private static final Request<Void> PROBE =
      new Request<>(Wire.PING, Request.Kind.OWN, new byte[] {Wire.PROBE_BYTE}, null, frame -> null);
  private static final int PROBE_TIMEOUT_MS = 10_000;
  /** A node that is connected again is avoided for this long at least. */
  private static final long RETURN_MS = 1000;
  /** Silence is counted in ticks, so that a pause of the program counts against no node. silentAfter has this many. */
  private static final int TICKS = 6;
  /** A node is probed when a request has waited for so many. It is left after the rest. */
  private static final int PROBE_TICKS = 2;
  /** A longer pause of one node was a failure, and earns it no patience. A pause of several counts up to a limit. */
  private static final int PAUSE_TICKS_MAX = 25;
  private static final int COMMON_PAUSE_TICKS_MAX = 100;
  private static final double PAUSE_HALF_LIFE_MS = 7000;
  /** A connection that has only long polls is probed once in so many ticks. */
  private static final int IDLE_TICKS = 10;
  /**
   * A silence that begins so soon after a node was left may last SUCCESSOR_TICKS: the others take its work over, and
   * are slow at first.
   */
  private static final int HAND_OVER_TICKS = 50;
  private static final int SUCCESSOR_TICKS = 18;
  /** A node answers nothing while a long request arrives, which is assumed to take this many bytes a millisecond. */
  private static final double BYTES_PER_MS = 1000;
  /** A node gets this much more time for each key of a batch of writes, whose repeat would cost about as much. */
  private static final double MS_PER_WRITTEN_KEY = 0.25;

  /** The longest recent pause, which fades. A node gets twice as long. */
  private static final class RecentPause {
    private double ticks;
    private double endedAtMs;

    double ticksAt(double nowMs) {
      return ticks * Math.pow(0.5, (nowMs - endedAtMs) / PAUSE_HALF_LIFE_MS);
    }

    void note(double pauseTicks, double nowMs) {
      ticks = Math.max(pauseTicks, ticksAt(nowMs));
      endedAtMs = nowMs;
    }
  }

  /** What the last tick has seen of a connection. */
  static final class Pulse {
    private boolean isWatched;
    private long chunks;
    private long pushedBytes;
    private int silentTicks;
    private boolean isProbed;
    /** Whether its node was left for this silence. What it says later does not prove that it hears the client again. */
    private boolean isLeft;
    private double probedAtMs;
    private final RecentPause pause = new RecentPause();
  }

  private final Engine engine;
  private final double tickMs;
  private final Loop.Timer timer;
  private final Set<Link> watched = new LinkedHashSet<>();
  /** Of several nodes at once, so that its cause is the network. */
  private final RecentPause commonPause = new RecentPause();
  private boolean isBusy;
  /** When a node was last left. */
  private double leftAtMs = Double.NEGATIVE_INFINITY;

  SilenceWatch(Engine engine) {
    this.engine = engine;
    tickMs = Math.ceil(engine.settings.silentAfterMs() / (double) TICKS);
    timer = engine.loop.timer(this::tick);
  }

  /** Called for each request that a connection sends. */
  void watch(Link link) {
    if (!link.silence.isWatched) watched.add(link);
    link.silence.isWatched = true;
    if (isBusy) return;
    isBusy = true;
    timer.after(tickMs);
  }

  /** Called when a connection has ended, or owes nothing. */
  void forget(Link link) {
    watched.remove(link);
    link.silence.isWatched = false;
  }

  /** Keeps calls from a node that is connected again, since it is slow while it catches up. */
  void onReturned(Link link) {
    link.isUnavailable = engine.dispatcher.routes != null;
  }

  /** Uses an unavailable node again once it answers a probe. */
  void reconsider(Link link) {
    Routes routes = engine.dispatcher.routes;
    if (routes == null) link.isUnavailable = false;
    else if (link.takesPing() && engine.loop.nowMs() >= link.readyAtMs + RETURN_MS) {
      engine.dispatcher.ask(link, PROBE, PROBE_TIMEOUT_MS,
          Receiver.soon(engine.loop, pong -> link.isUnavailable = false, error -> {}));
    }
  }

  private void tick() {
    boolean needsNext = false;
    isBusy = true;
    for (Link link : List.copyOf(watched)) {
      if (check(link, link.silence)) needsNext = true;
      else if (!link.hasLongPoll()) forget(link);
    }
    isBusy = needsNext && !watched.isEmpty();
    if (!watched.isEmpty()) timer.after((isBusy ? 1 : IDLE_TICKS) * tickMs);
  }

  /** Returns whether the connection needs the next tick. */
  private boolean check(Link link, Pulse pulse) {
    double nowMs = engine.loop.nowMs();
    double sentAtMs = link.queue.size() > 0 ? Double.NEGATIVE_INFINITY : link.oldestSentAtMs();
    boolean isOverdue = nowMs - sentAtMs >= PROBE_TICKS * tickMs + link.roundTripMs;
    long pushedBytes = link.pushedBytes();
    boolean hasSpoken = link.chunks != pulse.chunks || (pulse.pushedBytes != 0 && pushedBytes > pulse.pushedBytes);
    pulse.chunks = link.chunks;
    pulse.pushedBytes = pushedBytes;
    if (!hasSpoken && (pulse.isProbed || (isOverdue && !link.isReady()))) pulse.silentTicks++;
    else if (pulse.silentTicks != 0) onPauseEnded(link, pulse, nowMs);
    double pauseTicks = Math.max(pulse.pause.ticksAt(nowMs), commonPause.ticksAt(nowMs));
    double ticksSinceLeft = (nowMs - leftAtMs) / tickMs - pulse.silentTicks;
    int leastTicks = ticksSinceLeft >= 0 && ticksSinceLeft < HAND_OVER_TICKS ? SUCCESSOR_TICKS : TICKS;
    double spareTicks = pulse.silentTicks - (Math.max(leastTicks, 2 * pauseTicks) - PROBE_TICKS);
    if (spareTicks >= 0 && spareTicks >= travelTicks(link)) {
      if (!link.isUnavailable) leftAtMs = nowMs;
      link.isSilent = true;
      link.isUnavailable = true;
      pulse.isLeft = true;
      engine.dispatcher.leave(link);
    }
    boolean isIdle = link.hasLongPoll() && nowMs - pulse.probedAtMs >= IDLE_TICKS * tickMs;
    // The one probe goes beyond maxInFlight, or a slow node could not show that it lives.
    if ((isOverdue || isIdle) && !pulse.isProbed && link.isReady()) probe(link, pulse, nowMs);
    return pulse.isProbed || sentAtMs != Double.POSITIVE_INFINITY;
  }

  private void onPauseEnded(Link link, Pulse pulse, double nowMs) {
    double ticks = pulse.silentTicks + PROBE_TICKS - link.roundTripMs / tickMs;
    pulse.silentTicks = 0;
    if (ticks <= PAUSE_TICKS_MAX) pulse.pause.note(ticks, nowMs);
    else if (watched.stream().anyMatch(other -> other != link && other.isSilent)) {
      commonPause.note(Math.min(ticks, COMMON_PAUSE_TICKS_MAX), nowMs);
    }
  }

  private double travelTicks(Link link) {
    double busyMs = link.mostOf(one ->
        one.sentBytes / BYTES_PER_MS + Math.min(one.batchedWrites() * MS_PER_WRITTEN_KEY, one.timeoutMs / 4.0));
    return Math.floor((2 * link.roundTripMs + busyMs) / tickMs);
  }

  private void probe(Link link, Pulse pulse, double sentAtMs) {
    boolean wasUsed = !link.isUnavailable;
    pulse.isProbed = true;
    pulse.probedAtMs = sentAtMs;
    engine.dispatcher.ask(link, PROBE, PROBE_TIMEOUT_MS, Receiver.soon(engine.loop, pong -> {
      pulse.isProbed = false;
      if (pulse.isLeft) link.isUnavailable = false;
      pulse.isLeft = false;
      link.roundTripMs = Math.min(link.roundTripMs, engine.loop.nowMs() - sentAtMs);
    }, error -> {
      pulse.isProbed = false;
      pulse.isLeft = false;
      if (error.code() != ErrorCode.UNAVAILABLE) return;
      if (wasUsed) leftAtMs = engine.loop.nowMs();
      engine.dispatcher.leave(link);
    }));
  }
}
