package memdb.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Decides when a call may leave, for first attempts and repeats alike (docs/design/client.md#the-order-of-calls).
 * A node keeps the order of one connection. So a call leaves at once if it can follow the earlier calls on its key on
 * their connection, and otherwise waits here until those have ended. Keys with the same hash share a line, which only
 * costs time.
 *
 * <p>Invariant: <b>a call leaves only while every earlier call on its key is on its way or has ended, and no later one
 * is on its way</b>. {@link #depart} asserts it.
 */
final class CallOrder {
  /** Whether a call that ends has taken effect. */
  enum Effect {
    NONE, MAYBE, APPLIED;

    /** {@code error} is null if the call has succeeded. */
    static Effect of(MemDbException error) {
      return error == null ? APPLIED : error.outcome() == Outcome.UNKNOWN ? MAYBE : NONE;
    }
  }

  /** The unfinished calls on the keys of one hash, in the order in which they were made. */
  static final class Line {
    final int hash;
    Place first;
    private Place last;
    /** How many of its calls are on a connection. Unless it is disturbed, those are the first ones. */
    private int onTheirWay;
    /** Whether a call has come back while others are on their way. None leaves until all have ended or come back. */
    private boolean isDisturbed;
    /** The counter of the last plain write that was acknowledged. The later ones are stamped above it. */
    long acknowledgedCounter;
    /** What the last call has returned; null unless that was a read. */
    ReadVersion lastRead;
    /** The number and the id's sequence of the latest serial write that has left. */
    private long lastSerialNumber;
    private long lastSerialSequence;

    private Line(int hash) {
      this.hash = hash;
    }
  }

  private final Map<Integer, Line> lines = new HashMap<>();
  private final Engine engine;
  private long calls;
  private Place reserved;

  CallOrder(Engine engine) {
    this.engine = engine;
  }

  /** Puts a call at the end of the line of a key. */
  Place enter(Place.Kind kind, int hash) {
    Line line = lines.computeIfAbsent(hash, Line::new);
    Place later = reserved != null && reserved.line == line ? reserved : null;
    Place place = new Place(kind, later == null ? ++calls : later.number);
    place.line = line;
    place.earlier = later == null ? line.last : later.earlier;
    place.later = later;
    if (place.earlier == null) line.first = place;
    else place.earlier.later = place;
    if (later == null) line.last = place;
    else later.earlier = place;
    return place;
  }

  /** Puts the call that {@code begin} makes at once just before a reserved place, and not at the end of its line. */
  void inPlaceOf(Place place, Runnable begin) {
    reserved = place;
    try {
      begin.run();
    } finally {
      reserved = null;
    }
  }

  /** The connection on which a call may leave now, or null if it must wait. Alone it would take {@code chosen}. */
  Link admit(Place call, Link chosen) {
    if (call.line.isDisturbed) return null;
    Place ahead = call.earlier;
    if (ahead == null) return chosen;
    Link link = ahead.link;
    // Nothing new follows a repeat.
    if (link == null || (ahead.isInDoubt && !call.isInDoubt) || !call.mayFollow(ahead)) return null;
    // A write that followed would keep a busy key at the former node for ever.
    return link == chosen || (call.kind == Place.Kind.READ && link.isReady() && !link.isAvoided()) ? link : null;
  }

  /** Notes that a call is sent or queued on a connection. {@code sequence} is that of a serial write's id. */
  void depart(Place call, Link link, long sequence) {
    Line line = call.line;
    if (call.stage != Place.Stage.IN_CLIENT) return;
    if ((call.earlier != null && call.earlier.link == null) || call.isFollowed()) {
      throw new IllegalStateException("invariant: a call leaves out of its turn");
    }
    call.moveTo(Place.Stage.ON_LINK, link);
    call.hasFollowed = call.earlier != null;
    // That answer would be older than the one that this call gets now.
    if (call.later != null) call.later.heldAnswer = null;
    call.sequence = sequence;
    line.onTheirWay++;
    if (call.kind == Place.Kind.SERIAL && call.number >= line.lastSerialNumber) {
      line.lastSerialNumber = call.number;
      line.lastSerialSequence = sequence;
    }
    wake(call.later);
  }

  /** Notes that a call has left its connection, and may be sent again. */
  void comeBack(Place call) {
    if (call.stage == Place.Stage.STRANDED) call.moveTo(Place.Stage.IN_CLIENT, null);
    else if (call.link != null) leaveLink(call, Place.Stage.IN_CLIENT);
  }

  private void leaveLink(Place call, Place.Stage next) {
    call.moveTo(next, null);
    Line line = call.line;
    line.isDisturbed = --line.onTheirWay != 0;
    if (!line.isDisturbed) wakeFrom(line.first);
  }

  /**
   * The sequence of the latest serial write that has left behind this call. Without one, a write that is not alone
   * names its {@code own}, so that its key keeps its result and no node repeats it. Otherwise it is 0.
   */
  long followedUpTo(Place call, long own) {
    if (call.line != null && call.line.lastSerialNumber > call.number) return call.line.lastSerialSequence;
    return call.kind == Place.Kind.SERIAL && (!call.isFirst() || call.later != null) ? own : 0;
  }

  /** Takes a call out of its line. */
  void end(Place call, Effect effect) {
    Line line = call.line;
    if (line == null) return;
    if (effect != Effect.NONE) markPassed(call);
    Place later = call.later;
    if (call.earlier == null) line.first = later;
    else call.earlier.later = later;
    if (later == null) line.last = call.earlier;
    else later.earlier = call.earlier;
    if (call.link != null && --line.onTheirWay == 0) line.isDisturbed = false;
    call.line = null;
    call.earlier = null;
    call.later = null;
    call.moveTo(Place.Stage.ENDED, null);
    if (call.kind != Place.Kind.READ) line.lastRead = null;
    if (line.first == null) lines.remove(line.hash);
    else wakeFrom(line.onTheirWay == 0 ? line.first : later);
    wake(call);
  }

  /**
   * Lets the later reads and adds pass a call that cannot be repeated, since its node has gone silent. It is no longer on
   * its way, so the repeat of an earlier call does not wait for it either.
   */
  void strand(Place call) {
    if (call.stage != Place.Stage.ON_LINK || call.kind == Place.Kind.ALONE) return;
    leaveLink(call, Place.Stage.STRANDED);
    wakeFrom(call.later);
  }

  /** Wakes the first call from here on that is not stranded. */
  private void wakeFrom(Place first) {
    Place place = first;
    while (place != null && place.stage == Place.Stage.STRANDED) place = place.later;
    wake(place);
  }

  /** Takes the earlier calls out of the line of a plain add that has waited long enough, unless one is a deletion. */
  void letPass(Place add) {
    for (Place earlier = add.earlier; earlier != null; earlier = earlier.earlier) {
      if (earlier.kind == Place.Kind.ALONE) return;
    }
    while (add.earlier != null) end(add.earlier, Effect.NONE);
  }

  /** Empties all lines, since keys have other hashes in a new cluster. Returns the operations that have waited. */
  List<Operation<?>> clear() {
    List<Operation<?>> waiting = new ArrayList<>();
    for (Line line : List.copyOf(lines.values())) {
      while (line.first != null) {
        if (line.first.waiting != null) waiting.add(line.first.waiting);
        end(line.first, Effect.NONE);
      }
    }
    return waiting;
  }

  /** The dispatcher is in the middle of an update when a line changes, so the call leaves at the end of the step. */
  void wake(Place place) {
    if (place == null || place.waiting == null) return;
    engine.loop.soon(() -> {
      if (place.waiting != null) engine.dispatcher.onTurn(place.waiting);
    });
  }

  private static void markPassed(Place later) {
    if (later.kind != Place.Kind.WRITE && later.kind != Place.Kind.SERIAL) return;
    for (Place place = later.earlier; place != null && !place.isPassed; place = place.earlier) place.isPassed = true;
  }
}
