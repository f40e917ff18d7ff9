package memdb.client;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** The queues of waiting operations, and the cleanup when one ends. The dispatcher decides on routes and retries. */
final class Operations {
  /** Delay before an operation is refused because the queue is too long. */
  private static final int TURNED_AWAY_MS = 4;
  /** A plain add waits no longer than this for reads and serial adds, since those may be waiting for a majority. */
  private static final int PLAIN_ADD_WAIT_MS_MAX = 100;

  final CallOrder order;
  final SharedReads sharedReads = new SharedReads();
  final SerialKeys serialKeys = new SerialKeys();
  /** Operations that wait until a node is connected. */
  final OperationList parked = new OperationList();
  /** How many operations there have been. */
  long begun;
  private final Loop loop;
  private final int maxQueued;
  private int queued;

  Operations(Engine engine) {
    loop = engine.loop;
    maxQueued = engine.settings.maxQueued();
    order = new CallOrder(engine);
  }

  /** Operations that wait for a connection, for capacity on one, or for earlier calls. */
  int queued() {
    return queued;
  }

  Place enterWrite(byte[] key, int hash, int level) {
    Place place = order.enter(Place.Kind.WRITE, hash);
    place.key = key;
    place.level = level;
    sharedReads.noteWrite(level);
    return place;
  }

  /** Sends an operation if its turn has come, or lets it wait. Alone it would take {@code chosen}. Both may be null. */
  void sendInTurn(Operation<?> operation, Place place, Link chosen) {
    if (chosen == null) {
      park(operation);
      return;
    }
    Link link = place == null ? chosen : order.admit(place, chosen);
    if (link != null) {
      if (place != null) order.depart(place, link, operation.caller == null ? 0 : operation.caller.sequence);
      sendOrQueue(operation, link);
    } else if (place.passesStranded()) {
      order.end(place, CallOrder.Effect.NONE);
      sendOrQueue(operation, chosen);
    } else {
      awaitTurn(operation, place);
    }
  }

  void awaitTurn(Operation<?> operation, Place place) {
    // One that has waited or was sent before has been counted in once.
    if (operation.state == Operation.State.NEW && queued >= maxQueued) {
      fail(operation, Failures.queueFull(maxQueued));
      return;
    }
    operation.state = Operation.State.WAITING;
    operation.waitsAt = place;
    place.waiting = operation;
    queued++;
    double passesAtMs = operation.deadlineMs - operation.timeoutMs + PLAIN_ADD_WAIT_MS_MAX;
    if (!operation.isPlainAdd() || loop.nowMs() >= passesAtMs) return;
    operation.timer.at(Math.min(operation.deadlineMs, passesAtMs));
  }

  /**
   * Lets the next plain write to its key be sent in the stead of this one, which then takes effect just before that. So a
   * burst on one key takes two requests. Returns false if there is none, or if that could fail for reasons of its own.
   */
  boolean cover(SingleOperation<?> write) {
    Place place = write.place;
    Place next = place.later;
    if (next == null || next.kind != Place.Kind.WRITE || next.waiting == null || place.isInDoubt) return false;
    if (next.level != place.level || next.waiting.deadlineMs < write.deadlineMs) return false;
    if (!Arrays.equals(next.key, place.key)) return false;
    List<SingleOperation<?>> covered = place.covered == null ? new ArrayList<>() : place.covered;
    covered.add(write);
    if (next.covered != null) covered.addAll(next.covered);
    next.covered = covered;
    place.covered = null;
    write.state = Operation.State.WAITING;
    order.end(place, CallOrder.Effect.NONE);
    return true;
  }

  /**
   * Notes that the last attempt of a plain write may have been applied, so that the next goes above its bound. The
   * caller gives its answer, or the loss of that, to the result.
   */
  LateReply giveUp(Operation<?> write) {
    List<Place> places = write.places();
    for (Place place : places) {
      place.isInDoubt = true;
      place.floor = Math.max(place.floor, write.terms.bound());
      long below = Math.max(write.sentAtCounter, place.line == null ? 0 : place.line.acknowledgedCounter);
      if (place.attempts == null) place.attempts = new EarlierAttempts(write.sentAtWallMs);
      place.attempts.add(below);
    }
    return new LateReply(order, places);
  }

  /** Takes a call out of its line, and ends the writes that it has covered. Both arguments may be null. */
  void endPlace(Place place, MemDbException error) {
    if (place == null) return;
    List<SingleOperation<?>> covered = place.covered == null ? List.of() : place.covered;
    place.covered = null;
    if (error != null && !covered.isEmpty() && uncover(covered, place, error)) covered = List.of();
    order.end(place, CallOrder.Effect.of(error));
    for (SingleOperation<?> write : covered) {
      if (write.isRetired) continue;
      if (error == null) write.succeed(null);
      else fail(write, error.outcome() == Outcome.UNKNOWN ? Failures.notApplied(error) : error);
    }
  }

  /** Has the last covered write take its place again, if the error may concern only the write that was sent for it. */
  private boolean uncover(List<SingleOperation<?>> covered, Place sent, MemDbException error) {
    boolean isRefusal = error.outcome() == Outcome.NOT_APPLIED && (!error.isRetryable() || error.isAtLastingLimit());
    covered.removeIf(write -> write.isRetired);
    if (covered.isEmpty() || sent.line == null) return false;
    if (!isRefusal && error.code() != ErrorCode.ABORTED) return false;
    SingleOperation<?> last = covered.remove(covered.size() - 1);
    order.comeBack(sent);
    order.inPlaceOf(sent, () -> last.place = enterWrite(sent.key, sent.line.hash, sent.level));
    last.place.covered = covered;
    awaitTurn(last, last.place);
    return true;
  }

  void sendOrQueue(Operation<?> operation, Link link) {
    operation.link = link;
    if (endLateRetry(operation)) return;
    if (operation.isUrgent ? link.isReady() : link.hasRoom() && link.queue.size() == 0) link.send(operation);
    else awaitRoom(operation, link);
  }

  /** Sends the link's queued operations while it has capacity. */
  void pump(Link link) {
    while (link.queue.size() > 0 && link.hasRoom()) {
      Operation<?> operation = link.queue.first();
      leaveQueue(operation);
      if (operation instanceof SingleOperation<?> single && single.endIfApplied()) continue;
      if (endLateRetry(operation)) continue;
      link.window.onBegun(loop.nowMs());
      // Its node can be silent only from now on.
      operation.follow();
      link.send(operation);
    }
  }

  /** No node is connected. The operation waits for one until its deadline. */
  void park(Operation<?> operation) {
    // It may have to fail, but not at once: a caller that repeats it would monopolize the lock.
    operation.timer.at(Math.min(operation.deadlineMs, loop.nowMs() + TURNED_AWAY_MS));
    enqueue(operation, parked, false);
  }

  /** Empties a queue. */
  List<Operation<?>> takeAll(OperationList list) {
    List<Operation<?>> taken = new ArrayList<>(list.size());
    while (list.size() > 0) {
      taken.add(list.first());
      leaveQueue(list.first());
    }
    return taken;
  }

  void leaveQueue(Operation<?> operation) {
    if (operation.list == null && operation.waitsAt == null) return;
    if (operation.list != null) operation.list.remove(operation);
    else operation.waitsAt.waiting = null;
    operation.waitsAt = null;
    queued--;
  }

  /** Takes an operation off the connection that it was sent on, or waits for. */
  void unbind(Operation<?> operation) {
    if (operation.link == null) return;
    operation.link = null;
    operation.heardAtCheck = -1;
    operation.places().forEach(order::comeBack);
  }

  /** Does nothing if the operation has ended already, as a write does with the later one that stood for it. */
  void fail(Operation<?> operation, MemDbException error) {
    if (operation.isRetired) return;
    retire(operation);
    operation.report(error);
  }

  /** The end of an operation: it was answered, or other operations took its work over. */
  void retire(Operation<?> operation) {
    leaveQueue(operation);
    operation.link = null;
    operation.isRetired = true;
    operation.timer.stop();
  }

  /** Fails a refused write with its refusal if a queue or a late timer has held it too long. Returns whether it did. */
  private boolean endLateRetry(Operation<?> operation) {
    if (operation.attempts == 0 || !operation.kind.acts() || !Retry.isTooLate(operation, loop.nowMs())) return false;
    fail(operation, Failures.gaveUp(operation.lastError, operation.attempts, operation.timeoutMs));
    return true;
  }

  /**
   * Queues an operation if it can likely be sent within half of its timeout, and refuses it otherwise. The refusal is
   * delayed, since a caller that retries at once would monopolize the lock. The queue may shrink meanwhile.
   */
  private void awaitRoom(Operation<?> operation, Link link) {
    int waiting = link.queue.size();
    if (waiting == 0) link.window.onQueue();
    // Queued repeats vanish at once when their first attempt is answered.
    boolean hasRepeats = waiting != 0 && link.queue.first().earlierAttempts() != null;
    boolean isCrowded = !hasRepeats && link.window.waitMs(waiting) > operation.timeoutMs / 2.0;
    if (operation.attempts > 0 || !operation.kind.isPlain() || !isCrowded) {
      enqueue(operation, link.queue, operation.attempts > 0 && operation.places().stream().allMatch(Place::isFirst));
    } else if (operation.lastError != null) {
      fail(operation, operation.lastError);
    } else {
      unbind(operation);
      operation.onTried(Failures.crowded(link.node(), waiting));
      operation.state = Operation.State.BACKING_OFF;
      operation.timer.after(TURNED_AWAY_MS);
    }
  }

  private void enqueue(Operation<?> operation, OperationList list, boolean isFirst) {
    if (queued >= maxQueued) {
      fail(operation, Failures.queueFull(maxQueued));
      return;
    }
    operation.state = Operation.State.QUEUED;
    queued++;
    if (isFirst) list.addFirst(operation);
    else list.addLast(operation);
  }
}
